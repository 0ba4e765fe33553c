#include "dash/api/apps/edit_written.h"

#include "client/lib/output/written_text.h"
#include "client/lib/session/session.h"
#include "fly/v1/trash.rpc.h"

enum { LOOK_MS = 15000 };

bool edit_written_is_affected(const Fly__V1__ChangeAppRequest *request)
{
    return request->change == FLY__V1__APP_CHANGE__APP_CHANGE_SCALE ||
           (request->change == FLY__V1__APP_CHANGE__APP_CHANGE_DESTROY && !request->purge);
}

void edit_written_find(struct edit *edit, const Fly__V1__AppStatus *status, struct session *session)
{
    Fly__V1__ListTrashRequest request = FLY__V1__LIST_TRASH_REQUEST__INIT;

    rpc_reply_fini(&edit->written);
    edit->written = (struct rpc_reply){0};
    edit->written_status = FLY_OK;
    if (edit_written_is_affected(edit->request) && status->n_replicas > 0) {
        request.subject = status->app->owner;
        request.predict_app = status->app->name;
        request.with_written = true;
        edit->written_status =
            session_call(session, &rpc_trash_list, &request.base, LOOK_MS, &edit->written, NULL);
    }
}

json_t *edit_written_describe(struct edit *edit, const Fly__V1__AppStatus *status,
                              const Fly__V1__App *after)
{
    const bool destroys = edit->request->change == FLY__V1__APP_CHANGE__APP_CHANGE_DESTROY;
    const Fly__V1__TrashReply *told =
        edit->written_status == FLY_OK ? (const Fly__V1__TrashReply *)edit->written.message : NULL;
    const struct written_change change = {
        .status = status, .next = destroys ? NULL : after->current, .summary = edit->summary};
    json_t *lines = written_text_of_change(told, &change);

    if ((edit->written_status != FLY_OK && edit->written_status != FLY_UNIMPLEMENTED) ||
        written_text_is_incomplete(told, change.status)) {
        (void)json_array_append_new(lines, json_string(WRITTEN_UNKNOWN));
    }
    return lines;
}
