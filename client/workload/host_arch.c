#include "client/workload/host_arch.h"

#include <stdlib.h>
#include <string.h>

#include "client/lib/advice.h"
#include "client/source/image/image.h"
#include "fly/v1/edge.rpc.h"
#include "proto/base/bytes.h"
#include "proto/model/placement.h"

enum { PAGE_MACHINES = 4000 };

/* Visits the machines that run programs, until `visit` returns false. False: the cluster has not
 * answered. */
static bool visit_hosts(struct command *command, bool with_cordoned,
                        bool (*visit)(const Fly__V1__Machine *m, void *user), void *user)
{
    Fly__V1__ListMachinesRequest request = FLY__V1__LIST_MACHINES_REQUEST__INIT;
    char after[256] = "";
    bool answered = true;

    request.limit = PAGE_MACHINES;
    request.after = after;
    for (bool more = true; more;) {
        struct rpc_reply reply = {0};
        answered = command_try(command, &rpc_edge_machines, &request.base, &reply, NULL) == FLY_OK;
        const Fly__V1__ListMachinesReply *page = (const Fly__V1__ListMachinesReply *)reply.message;
        more = answered;
        for (size_t i = 0; more && i < page->n_machines; i++) {
            const Fly__V1__Machine *m = page->machines[i];
            more = !m->programs || (m->cordoned && !with_cordoned) || visit(m, user);
        }
        more = more && page->next[0] != '\0' && fly_copy_string(after, sizeof after, page->next);
        rpc_reply_fini(&reply);
    }
    return answered;
}

static bool count_host(const Fly__V1__Machine *m, void *counts)
{
    if (m->host != NULL && m->host->arch[0] != '\0') {
        const json_int_t count = json_integer_value(json_object_get(counts, m->host->arch));
        (void)json_object_set_new(counts, m->host->arch, json_integer(count + 1));
    }
    return json_object_get(counts, image_own_arch()) == NULL;
}

/* Hosts by architecture. Stops early at a host with this machine's. The caller frees the result. */
static json_t *ask_cluster(struct command *command)
{
    json_t *counts = json_object();

    if (!visit_hosts(command, false, count_host, counts)) {
        command_say(command,
                    "cannot list the hosts, so the image is for %s: use %s to choose another "
                    "architecture",
                    image_own_arch(), ADVISE_SETTING("arch", NULL));
        json_object_clear(counts);
    }
    return counts;
}

const char *host_arch_find(struct command *command)
{
    static char arch[FLY_ARCH_SIZE];
    static bool asked;

    if (!asked) {
        json_t *counts = ask_cluster(command);
        json_int_t most = 0;
        const char *name = NULL;
        json_t *count = NULL;
        json_object_foreach(counts, name, count)
        {
            if (json_integer_value(count) > most &&
                json_object_get(counts, image_own_arch()) == NULL) {
                most = json_integer_value(count);
                (void)fly_copy_string(arch, sizeof arch, name);
            }
        }
        json_decref(counts);
        asked = true;
    }
    return arch[0] != '\0' ? arch : NULL;
}

/* --- variants --- */

struct variant_survey {
    const char *arch;
    const char *variant;
    bool has_able;
    bool has_unknown;           /* a host is silent, or does not know its level */
    char unable[FLY_NAME_SIZE]; /* one such host; "": none */
};

static bool survey_host(const Fly__V1__Machine *m, void *user)
{
    struct variant_survey *s = user;

    if (m->host != NULL && strcmp(m->host->arch, s->arch) != 0) {
        return true;
    }
    if (m->host == NULL || m->host->variant[0] == '\0') {
        s->has_unknown = true;
    } else if (strverscmp(s->variant, m->host->variant) <= 0) {
        s->has_able = true;
    } else {
        (void)fly_copy_string(s->unable, sizeof s->unable, m->name);
    }
    return true;
}

/* Where hosts differ, the app may be bound to an able one, so a refusal would break its deploys. */
static bool may_run_variant(void *command, const char *arch, const char *variant)
{
    struct variant_survey s = {.arch = arch, .variant = variant};
    const bool is_sure = visit_hosts(command, false, survey_host, &s) && !s.has_unknown;

    if (s.unable[0] != '\0' && is_sure && !s.has_able) {
        return false;
    }
    if (s.unable[0] != '\0') {
        command_say(command,
                    "warning: the image needs a processor of level %.16s, which %s lacks: choose "
                    "another machine for it",
                    variant, s.unable);
    } else if (!is_sure) {
        command_say(command,
                    "warning: the image needs a processor of level %.16s, and not every host has "
                    "reported its level",
                    variant);
    }
    return true;
}

struct level_survey {
    const char *arch;
    char lowest[FLY_ARCH_SIZE]; /* "": no host was seen, or one has no level */
};

static bool lower_level(const Fly__V1__Machine *m, void *user)
{
    struct level_survey *s = user;
    const bool has_arch = m->host != NULL && m->host->arch[0] != '\0';

    if (has_arch && strcmp(m->host->arch, s->arch) != 0) {
        return true;
    }
    const char *level = has_arch ? m->host->variant : "";
    if (s->lowest[0] == '\0' || strverscmp(level, s->lowest) < 0) {
        (void)fly_copy_string(s->lowest, sizeof s->lowest, level);
    }
    return level[0] != '\0';
}

/* A cordon ends, so a cordoned host may get the image too. */
static const char *find_level(void *command, const char *arch)
{
    static struct level_survey s;

    s = (struct level_survey){.arch = arch};
    return visit_hosts(command, true, lower_level, &s) && s.lowest[0] != '\0' ? s.lowest : NULL;
}

static const char *ask_hosts(void *command)
{
    return host_arch_find(command);
}

void host_arch_guide_images(struct command *command)
{
    image_prefer_arch(ask_hosts, find_level, may_run_variant, command);
}
