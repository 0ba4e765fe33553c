#include "client/command/doctor/doctor_machines_file.h"

#include "fly/v1/machines_file.rpc.h"

enum { LOOK_MS = 5000 };

/* Other findings name the peers that are down, so an unconfirmed copy needs none. */
void doctor_check_machines_file(struct doctor *d)
{
    Fly__V1__ExportMachinesRequest request = FLY__V1__EXPORT_MACHINES_REQUEST__INIT;
    struct session *session = &d->command->session;
    struct rpc_reply reply = {0};

    request.limit = 1;
    if (session_call(session, &rpc_machines_file_export, &request.base, LOOK_MS, &reply, NULL) ==
            FLY_OK &&
        ((const Fly__V1__ExportMachinesReply *)reply.message)->damaged) {
        doctor_put(d, FINDING_MACHINES_FILE_DAMAGED, NULL,
                   "most peers have lost their copies of the cluster's machines file, so they add "
                   "and remove no machines. flyrpc machines export prints what is left",
                   "flyrpc machines apply FILE --yes");
    }
    rpc_reply_fini(&reply);
}
