/*
 * edit_databases - repeats a destroy or a change of collaborators for the app's own databases, each
 * as an edit of its own. They follow the app, which may write to them until it has stopped.
 */
#include <stdio.h>

#include "client/lib/output/exits.h"
#include "client/lib/output/shape.h"
#include "dash/api/apps/edit_parts.h"

static bool destroys(const struct edit *edit)
{
    return edit->request->change == FLY__V1__APP_CHANGE__APP_CHANGE_DESTROY;
}

/* Starts the edit of the next database, or ends the app's edit. */
static void advance(struct edit *edit)
{
    const Fly__V1__AppStatus *app = edit_before(edit);
    Fly__V1__ChangeAppRequest request = *edit->request;

    if (edit->databases_done == app->n_databases) {
        edit_end(edit, EXIT_DONE, json_incref(edit->result));
        return;
    }
    request.name = app->databases[edit->databases_done];
    request.owner = app->app->owner;
    edit->part = edit_allocate(edit->api, edit->subject, edit->token, &request);
    edit->part->is_part = true;
    edit_tick(edit->part);
}

static void take_outcome(struct edit *edit, const struct edit *part)
{
    char line[RPC_TEXT_SIZE];

    if (part->result == NULL) { /* another app uses the database now */
        edit_say(edit, json_string_value(json_array_get(part->said, 0)));
        return;
    }
    (void)snprintf(line, sizeof line, "%s the database %s too",
                   destroys(edit) ? "destroyed" : "changed the collaborators of",
                   part->request->name);
    edit_say(edit, line);
    if (destroys(edit)) {
        (void)json_array_append_new(json_object_get(edit->result, "databases"),
                                    json_pack("{s:o,s:O}", "name", shape_text(part->request->name),
                                              "trash_id",
                                              json_object_get(part->result, "trash_id")));
    }
}

static void fail_with(struct edit *edit, const struct edit *part)
{
    const json_t *cause = json_array_get(part->said, json_array_size(part->said) - 1);
    struct failure failure = {.status = FLY_FAILED_PRECONDITION};

    (void)snprintf(failure.message, sizeof failure.message,
                   "%s has changed, but the change of its database %s is not complete: %s",
                   edit->request->name, part->request->name,
                   cause != NULL ? json_string_value(cause) : "check that app");
    edit_say(edit, failure.message);
    edit->databases_done++;
    edit_end(edit, EXIT_ERROR, shape_error(&failure));
}

void edit_databases_tick(struct edit *edit)
{
    struct edit *part = edit->part;

    if (edit->step != STEP_DATABASES || edit->ended_ms != 0) {
        return;
    }
    if (part == NULL) {
        advance(edit);
        return;
    }
    if (part->ended_ms == 0) {
        edit_tick(part);
        return;
    }
    edit->part = NULL;
    if (part->exit_code == EXIT_DONE) {
        take_outcome(edit, part);
        edit->databases_done++;
    } else {
        fail_with(edit, part);
    }
    edit_destroy(part);
}
