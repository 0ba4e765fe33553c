/* teams - saves and restores who belongs to which team. The machines file has the machines' teams.
 */
#include "client/backup/restore.h"
#include "client/backup/save.h"
#include "fly/v1/edge.rpc.h"

bool save_teams(struct saving *s)
{
    const Fly__V1__TeamsRequest ask = FLY__V1__TEAMS_REQUEST__INIT;
    struct rpc_reply reply = {0};
    struct failure failure = {0};
    const enum fly_status status = session_call_again(&s->job->command->session, &rpc_edge_teams,
                                                      &ask.base, BACKUP_CALL_MS, &reply, &failure);

    if (status == FLY_OK) {
        const ProtobufCBinaryData packed = backup_pack(s->job, reply.message);
        const Fly__V1__TeamsReply *all = (const Fly__V1__TeamsReply *)backup_unpack(
            s->job, reply.message->descriptor, packed.data, packed.len);
        s->manifest->memberships = all->memberships;
        s->manifest->n_memberships = all->n_memberships;
    }
    rpc_reply_fini(&reply);
    /* A cluster with an edge of the previous release has no teams. */
    if (status == FLY_OK || status == FLY_UNIMPLEMENTED) {
        failure_fini(&failure);
        return true;
    }
    return backup_fail_call(s->job, &failure);
}

/* Even with --yes, nobody returns to a team that they have left since the backup. */
void restore_teams(struct restoring *r)
{
    Fly__V1__ChangeTeamRequest request = FLY__V1__CHANGE_TEAM_REQUEST__INIT;

    request.restored = r->manifest->memberships;
    request.n_restored = r->manifest->n_memberships;
    if (request.n_restored > 0 &&
        backup_call(r->job, &rpc_edge_change_team, &request.base) == NULL) {
        (void)restore_problem(r, "the members of", "teams", "");
    }
}
