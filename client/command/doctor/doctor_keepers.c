#include "client/command/doctor/doctor_keepers.h"

#include "client/machines/old_programs.h"
#include "fly/v1/upgrade.rpc.h"
#include "proto/base/json_member.h"

void doctor_check_keepers(struct doctor *d)
{
    const Fly__V1__OldProcessesRequest request = FLY__V1__OLD_PROCESSES_REQUEST__INIT;
    struct rpc_reply reply = {0};
    struct failure failure = {0};

    const enum fly_status status =
        command_try(d->command, &rpc_upgrade_old_processes, &request.base, &reply, &failure);
    if (status == FLY_OK) { /* a host that does not answer has its own finding */
        json_t *programs = old_programs_describe((const Fly__V1__OldProcessesReply *)reply.message);
        for (size_t i = 0; i < json_array_size(programs); i++) {
            const json_t *program = json_array_get(programs, i);
            const char *app = fly_json_text(program, "app");
            doctor_put(d, app[0] != '\0' ? FINDING_APP_KEEPER_OUTDATED : FINDING_VM_KEEPER_OUTDATED,
                       app[0] != '\0' ? app : fly_json_text(program, "vm"),
                       fly_json_text(program, "summary"), fly_json_text(program, "command"));
        }
        json_decref(programs);
    } else if (status != FLY_PERMISSION_DENIED) {
        doctor_put_incomplete(
            d, "keepers", doctor_text(d, "cannot check the keepers: %s", failure.message), NULL);
    }
    failure_fini(&failure);
    rpc_reply_fini(&reply);
}
