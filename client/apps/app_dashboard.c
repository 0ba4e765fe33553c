#include "client/apps/app_dashboard.h"

#include <string.h>

#include "client/lib/output/text.h"
#include "fly/v1/admin.rpc.h"
#include "fly/v1/domains.rpc.h"

static bool is_url(const char *text)
{
    return strncmp(text, "http://", 7) == 0 || strncmp(text, "https://", 8) == 0;
}

const Fly__V1__Member *app_dashboard_node(const struct command *command,
                                          const Fly__V1__MembersReply *reply)
{
    const Fly__V1__Member *best = NULL;

    for (size_t i = 0; i < reply->n_members; i++) {
        const Fly__V1__Member *m = reply->members[i];
        if (m->state != FLY__V1__MEMBER_STATE__MEMBER_ALIVE || !is_url(m->http)) {
            continue;
        }
        if (best == NULL || m->self > best->self ||
            (m->self == best->self && strcmp(m->name, best->name) < 0)) {
            best = m;
        }
    }
    if (best == NULL) {
        command_say(command, "no running node serves a dashboard at its own address: start a node "
                             "that has the dash role, with an --http that is neither off nor "
                             "a loopback address");
    }
    return best;
}

static void take_url(const char *url, struct app_dashboard *out)
{
    text_clean(url, out->url, sizeof out->url);
    char *last = out->url + strlen(out->url) - 1;
    if (*last == '/') {
        *last = '\0';
    }
}

/* A failure only means that a node's address is used. */
static void find_domain(struct command *command, struct app_dashboard *out)
{
    const Fly__V1__ListDomainsRequest request = FLY__V1__LIST_DOMAINS_REQUEST__INIT;
    struct rpc_reply reply = {0};
    struct failure failure = {0};

    if (command_try(command, &rpc_domains_list, &request.base, &reply, &failure) == FLY_OK) {
        const Fly__V1__ListDomainsReply *page = (const Fly__V1__ListDomainsReply *)reply.message;
        for (size_t i = 0; i < page->n_domains && !out->has_domain; i++) {
            const Fly__V1__Domain *d = page->domains[i];
            out->has_domain =
                d->dashboard && d->certificate != NULL && strncmp(d->url, "https://", 8) == 0;
            if (out->has_domain) {
                take_url(d->url, out);
            }
        }
    }
    failure_fini(&failure);
    rpc_reply_fini(&reply);
}

int app_dashboard_find(struct command *command, struct app_dashboard *out)
{
    const Fly__V1__MembersRequest request = FLY__V1__MEMBERS_REQUEST__INIT;
    struct rpc_reply reply = {0};
    int code = EXIT_DONE;

    *out = (struct app_dashboard){0};
    find_domain(command, out);
    if (!out->has_domain &&
        command_call(command, &rpc_admin_members, &request.base, false, &reply, &code) == FLY_OK) {
        const Fly__V1__Member *node =
            app_dashboard_node(command, (const Fly__V1__MembersReply *)reply.message);
        if (node != NULL) {
            take_url(node->http, out);
        }
    }
    rpc_reply_fini(&reply);
    return code;
}
