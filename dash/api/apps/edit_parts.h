/* edit_parts - what the files of an edit share. */
#ifndef FLY_DASH_APPS_EDIT_PARTS_H
#define FLY_DASH_APPS_EDIT_PARTS_H

#include "dash/api/apps/edit.h"
#include "fly/v1/deploys.pb-c.h"

enum step {
    STEP_READ,
    STEP_DESCRIBE,
    STEP_SEND,
    STEP_WATCH,
    STEP_TRASH,
    STEP_DELEGATE,
    STEP_FOLLOW,
    STEP_DATABASES
};

struct edit {
    struct api *api;
    char id[EDIT_ID_SIZE];
    char subject[TOKEN_SUBJECT_SIZE];
    char token[TOKEN_TEXT_MAX + 1];
    Fly__V1__ChangeAppRequest *request;
    enum step step;
    bool calling; /* a task is in progress */
    bool cancelled;
    int64_t began_ms;
    int64_t deadline_ms;
    struct rpc_reply before;       /* of Apps.Get */
    struct app_snapshot *snapshot; /* of `before`, for a destroy; else NULL */
    struct rpc_reply written;      /* the predicted entries of the trash */
    enum fly_status written_status;
    json_t *summary;
    int64_t destroyed_ms;
    uint64_t generation; /* of the record after the change */
    uint64_t revision;
    char deploy[EDIT_ID_SIZE]; /* that carries the change out, from STEP_FOLLOW on */

    bool with_databases;
    bool is_part;          /* of the edit of the database's app */
    size_t databases_done; /* of the app's own databases in `before` */
    struct edit *part;     /* of the next of those databases; may be NULL */

    Fly__V1__DeployState state;
    int64_t ended_ms;
    int exit_code;
    json_t *notices; /* one for each of `said` */
    json_t *said;
    json_t *result; /* edit_progress withholds it until the end */
};

/* edit.c. The new edit has not begun. */
struct edit *edit_allocate(struct api *api, const char *subject, const char *token,
                           const Fly__V1__ChangeAppRequest *request);
/* The app as the edit has read it; NULL: it has not. */
const Fly__V1__AppStatus *edit_before(const struct edit *edit);
void edit_say(struct edit *edit, const char *text);
void edit_step(struct edit *edit, const char *code, const char *text);
/* Takes the array over. */
void edit_say_all(struct edit *edit, json_t *texts);
/* Takes `result` over. */
void edit_end(struct edit *edit, int code, json_t *result);

#endif
