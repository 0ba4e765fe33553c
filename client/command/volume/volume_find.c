#include "client/command/volume/volume_find.h"

#include <stdlib.h>
#include <string.h>

#include "client/lib/volume/missing.h"
#include "fly/v1/edge.rpc.h"
#include "proto/base/bytes.h"

enum { NEXT_SIZE = 256 };

static void set_host(struct volume_host *out, uint32_t slice, const char *machine)
{
    out->slice = slice;
    (void)fly_copy_string(out->machine, sizeof out->machine, machine);
}

static int take_existing(const struct command *command, const struct volume_wish *wish,
                         const Fly__V1__VolumesReply *told, struct volume_host *out)
{
    const Fly__V1__HostVolume *elsewhere = NULL;

    for (size_t i = 0; i < told->n_volumes; i++) {
        const Fly__V1__HostVolume *v = told->volumes[i];
        if (wish->machine[0] != '\0' && strcmp(v->machine, wish->machine) != 0) {
            elsewhere = v;
        } else if (out->slice != 0) {
            command_say(
                command,
                "volume '%.63s' exists on machines %.63s and %.63s: select one with --machine",
                wish->name, out->machine, v->machine);
            return EXIT_ERROR;
        } else {
            set_host(out, v->slice, v->machine);
            out->exists = v->size_bytes != 0;
            out->used_bytes = v->used_bytes;
        }
    }
    if (out->slice == 0 && elsewhere != NULL) {
        command_say(command, "volume '%.63s' is on machine %.63s", wish->name, elsewhere->machine);
        return EXIT_ERROR;
    }
    const char *absent = volume_absent_host(told, wish->name);
    if (out->slice != 0 || absent == NULL) {
        return EXIT_DONE;
    }
    if (!wish->may_be_new || (wish->machine[0] == '\0' && told->n_unreachable > 0)) {
        command_say(command, "host %.63s is unreachable and may have volume '%.63s'%s", absent,
                    wish->name, wish->may_be_new ? ": to create another one, add --machine" : "");
        return EXIT_TRY_AGAIN;
    }
    command_say(command, "warning: the absent host %.63s may have another volume '%.63s'", absent,
                wish->name);
    return EXIT_DONE;
}

/* The volumes of a Compose project begin with "PROJECT_", and a service needs them on one host. */
static void take_sibling(const struct volume_wish *wish, const Fly__V1__VolumesReply *told,
                         struct volume_host *out)
{
    const size_t prefix = strcspn(wish->name, "_") + 1;

    for (size_t i = 0; i < told->n_volumes && wish->name[prefix - 1] == '_'; i++) {
        const Fly__V1__HostVolume *v = told->volumes[i];
        if (strncmp(v->name, wish->name, prefix) == 0) {
            set_host(out, v->slice, v->machine);
        }
    }
}

static int ask_volumes(struct command *command, const struct volume_wish *wish, bool siblings,
                       struct volume_host *out)
{
    Fly__V1__VolumesRequest request = FLY__V1__VOLUMES_REQUEST__INIT;
    struct rpc_reply reply = {0};
    int code = EXIT_DONE;

    request.name = (char *)(uintptr_t)(siblings ? "" : wish->name);
    request.subject = (char *)(uintptr_t)wish->subject;
    if (command_call(command, &rpc_edge_volumes, &request.base, false, &reply, &code) == FLY_OK) {
        const Fly__V1__VolumesReply *told = (const Fly__V1__VolumesReply *)reply.message;
        if (siblings) {
            take_sibling(wish, told, out);
        } else {
            code = take_existing(command, wish, told, out);
        }
    }
    rpc_reply_fini(&reply);
    return code;
}

static bool suits(const Fly__V1__Machine *m, const struct volume_wish *wish)
{
    return m->programs &&
           (wish->machine[0] != '\0' ? strcmp(m->name, wish->machine) == 0
                                     : !m->cordoned && strcmp(m->state, "unreachable") != 0);
}

/* The machine with the most free disk space. */
static int choose_machine(struct command *command, const struct volume_wish *wish,
                          struct volume_host *out)
{
    Fly__V1__ListMachinesRequest request = FLY__V1__LIST_MACHINES_REQUEST__INIT;
    char next[NEXT_SIZE] = "";
    uint64_t most = 0;
    int code = EXIT_DONE;

    request.name_prefix = (char *)(uintptr_t)wish->machine;
    request.after = next;
    do {
        struct rpc_reply reply = {0};
        if (command_call(command, &rpc_edge_machines, &request.base, false, &reply, &code) ==
            FLY_OK) {
            const Fly__V1__ListMachinesReply *page = (const void *)reply.message;
            for (size_t i = 0; i < page->n_machines; i++) {
                const Fly__V1__Machine *m = page->machines[i];
                const uint64_t free_bytes = m->host != NULL ? m->host->disk_free_bytes : 0;
                if (suits(m, wish) && (out->slice == 0 || free_bytes > most)) {
                    set_host(out, (uint32_t)strtoul(m->slice, NULL, 16), m->name);
                    most = free_bytes;
                }
            }
            (void)fly_copy_string(next, sizeof next, page->next);
        }
        rpc_reply_fini(&reply);
    } while (code == EXIT_DONE && next[0] != '\0');
    return code;
}

int volume_find(struct command *command, const struct volume_wish *wish, struct volume_host *out)
{
    *out = (struct volume_host){.slice = 0};
    int code = ask_volumes(command, wish, false, out);

    if (code == EXIT_DONE && !out->exists && !wish->may_be_new) {
        command_say(command, "there is no volume '%.63s': see `flyrpc volume list`", wish->name);
        return EXIT_ERROR;
    }
    if (code == EXIT_DONE && out->slice == 0 && wish->machine[0] == '\0') {
        code = ask_volumes(command, wish, true, out);
    }
    if (code == EXIT_DONE && out->slice == 0) {
        code = choose_machine(command, wish, out);
    }
    if (code == EXIT_DONE && out->slice == 0) {
        command_say(command, "no machine %.63s%sruns programs: see `flyrpc machines`",
                    wish->machine, wish->machine[0] != '\0' ? " " : "");
        return EXIT_ERROR;
    }
    return code;
}
