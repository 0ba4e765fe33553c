/* reading_app - reads an app's record and its releases, on the thread of a task of reading.h. */
#ifndef FLY_DASH_APPS_READING_APP_H
#define FLY_DASH_APPS_READING_APP_H

#include "dash/api/reading.h"
#include "fly/v1/apps.pb-c.h"
#include "fly/v1/edge.pb-c.h"

/* The record is then in the task's reply. NULL: the call failed, or the app has no record. */
const Fly__V1__App *reading_record(struct task *task, struct session *session);
/* The main process of the newest deployed release below a number. `app` may be NULL. */
const Fly__V1__Release *reading_release_below(const Fly__V1__ReleasesReply *stored,
                                              const Fly__V1__App *app, uint64_t below);
/* Says why reading_record has returned NULL after a call that succeeded. */
void reading_fail_without_record(struct task *task);

#endif
