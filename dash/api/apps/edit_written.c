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

void edit_written_find(struct edit *edit, struct session *session)
{
    const Fly__V1__AppStatus *status = edit_before(edit);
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

void edit_written_warn(struct edit *edit, const Fly__V1__App *after)
{
    const bool destroys = edit->request->change == FLY__V1__APP_CHANGE__APP_CHANGE_DESTROY;
    const Fly__V1__TrashReply *told =
        edit->written_status == FLY_OK ? (const Fly__V1__TrashReply *)edit->written.message : NULL;
    const struct written_change change = {.status = edit_before(edit),
                                          .next = destroys ? NULL : after->current,
                                          .summary = edit->summary};
    json_t *lines = written_text_of_change(told, &change);

    if ((edit->written_status != FLY_OK && edit->written_status != FLY_UNIMPLEMENTED) ||
        written_text_is_incomplete(told, change.status)) {
        edit_say(edit, WRITTEN_UNKNOWN);
    }
    for (size_t i = 0; i < json_array_size(lines); i++) {
        edit_say(edit, json_string_value(json_array_get(lines, i)));
    }
    json_decref(lines);
}
