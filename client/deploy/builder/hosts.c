#include "client/deploy/builder/hosts.h"

#include <stdio.h>
#include <string.h>

#include "client/deploy/deploy_calls.h"
#include "client/lib/output/text.h"
#include "fly/v1/edge.rpc.h"
#include "proto/base/bytes.h"
#include "proto/base/clock.h"
#include "proto/model/host/host_facts.h"

enum { PAGE_MACHINES = 4000, PAGES_MAX = 250, WAIT_MS = 15000, PAUSE_MS = 200 };
enum { PENDING_MS = 60000 }; /* a busy host takes long to try its runtimes after a start */

struct listing {
    const char *regions;
    const char *arch;
    bool builders; /* lists what hosts build with, instead of their runtimes */
    json_t *hosts;
    bool pending; /* a host has not listed its runtimes yet */
};

static void take_machine(struct listing *l, const Fly__V1__Machine *m)
{
    char text[APP_WORD_SIZE];

    if (!m->programs || m->cordoned || m->host == NULL || strcmp(m->state, "unreachable") == 0 ||
        !deploy_regions_allow(l->regions, m->region) ||
        (l->arch != NULL && l->arch[0] != '\0' && strcmp(l->arch, m->host->arch) != 0)) {
        return;
    }
    if (l->builders ? m->host->builder[0] == '\0' : m->host->n_runtimes == 0) {
        l->pending = true;
        return;
    }
    if (l->builders) {
        (void)json_object_set_new(l->hosts, m->name,
                                  json_pack("{s:s,s:s,s:s}", "arch", m->host->arch, "builder",
                                            m->host->builder, "buildah", m->host->buildah));
        return;
    }
    json_t *versions = json_object();
    for (size_t i = 0; i < m->host->n_runtimes; i++) {
        text_clean(m->host->runtimes[i]->version, text, sizeof text);
        (void)json_object_set_new(versions, m->host->runtimes[i]->name, json_string(text));
    }
    text_clean(m->name, text, sizeof text);
    (void)json_object_set_new(l->hosts, text, versions);
}

static bool list(struct listing *l, struct command *command)
{
    Fly__V1__ListMachinesRequest request = FLY__V1__LIST_MACHINES_REQUEST__INIT;
    char after[256] = "";
    bool answered = true;
    bool more = true;

    request.limit = PAGE_MACHINES;
    request.after = after;
    l->pending = false;
    for (int pages = 0; more && pages < PAGES_MAX; pages++) {
        struct rpc_reply reply = {0};
        answered = command_try(command, &rpc_edge_machines, &request.base, &reply, NULL) == FLY_OK;
        const Fly__V1__ListMachinesReply *page = (const Fly__V1__ListMachinesReply *)reply.message;
        for (size_t i = 0; answered && i < page->n_machines; i++) {
            take_machine(l, page->machines[i]);
        }
        more =
            answered && page->next[0] != '\0' && fly_copy_string(after, sizeof after, page->next);
        rpc_reply_fini(&reply);
    }
    return answered;
}

static json_t *list_hosts(struct listing l, struct command *command, bool waits)
{
    const int64_t began_ms = fly_clock_boot_ms();
    bool again = command->session.hello != NULL;

    l.hosts = json_object();
    while (again) {
        again = list(&l, command) && waits && (l.pending || json_object_size(l.hosts) == 0) &&
                fly_clock_boot_ms() - began_ms <
                    (l.pending && json_object_size(l.hosts) == 0 ? PENDING_MS : WAIT_MS) &&
                session_pause(PAUSE_MS);
    }
    return l.hosts;
}

json_t *hosts_list_runtimes(struct command *command, const char *regions, const char *arch,
                            bool waits)
{
    return list_hosts((struct listing){.regions = regions, .arch = arch}, command, waits);
}

json_t *hosts_list_builders(struct command *command, const char *regions, const char *arch)
{
    return list_hosts((struct listing){.regions = regions, .arch = arch, .builders = true}, command,
                      true);
}

/* Hosts list the installers after Perl, and only if there is room. */
static bool lacks_installer(const json_t *versions, const char *installer)
{
    return json_object_get(versions, "perl") != NULL &&
           json_object_size(versions) < HOST_RUNTIMES_MAX &&
           json_object_get(versions, installer) == NULL;
}

bool hosts_find_lack(json_t *hosts, const struct runtime *runtime, bool installs,
                     const struct version_needs *needs, char why[static APP_WORD_SIZE])
{
    const char *host = NULL;
    const json_t *versions = NULL;

    json_object_foreach(hosts, host, versions)
    {
        const char *version = json_string_value(json_object_get(versions, runtime->program));
        const struct version_need *unmet =
            version_needs_unmet(needs, version != NULL ? version : "");
        if (unmet != NULL) {
            (void)snprintf(why, APP_WORD_SIZE, "%s requires %s %s, but the host %.64s has %.24s",
                           unmet->source, runtime->name, unmet->range, host,
                           version == NULL      ? "none"
                           : version[0] != '\0' ? version
                                                : "an unknown version");
            return true;
        }
        if (version == NULL || (installs && lacks_installer(versions, runtime->installer))) {
            (void)snprintf(why, APP_WORD_SIZE, "the host %.64s has no %s", host,
                           version == NULL ? runtime->name : runtime->installer);
            return true;
        }
    }
    return false;
}
