/*
 * app_cron - how `flyrpc deploy` and nodes agree on the [cron] of an app (decision 0027).
 *
 * Each entry is a variable of the release, APP_CRON_VARIABLE and its name: "# TIMES", and from the
 * next line on a script for sh. A plan of that name puts jobs into the app's queue, whose data is
 * the name. Pure.
 */
#ifndef FLY_WIRE_APP_CRON_H
#define FLY_WIRE_APP_CRON_H

#include "proto/model/placement.h"

#define APP_CRON_VARIABLE "FLYLIGHT_CRON_"
#define APP_CRON_QUEUE "flylight.cron." /* then SUBJECT.APP */
#define APP_RUN_QUEUE "flylight.run."   /* likewise, of `flyrpc run` */

enum { APP_CRON_NAME_SIZE = 33, APP_QUEUE_SIZE = 64 };

/* 1 to 32 letters, digits and '_'. */
bool app_cron_name_ok(const char *name);
/* False: it is no app's queue. */
bool app_cron_queue_read(const char *queue, char subject[static FLY_SUBJECT_SIZE],
                         char app[static FLY_NAME_SIZE]);

#endif
