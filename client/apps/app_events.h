/* app_events - the events in app records, for `flyrpc history` to merge with those of VMs. */
#ifndef FLY_CLIENT_APPS_APP_EVENTS_H
#define FLY_CLIENT_APPS_APP_EVENTS_H

#include "client/apps/app_list.h"

struct app_event {
    const Fly__V1__App *app;
    const Fly__V1__AppEvent *event;
    size_t index; /* in the record, which orders events of the same millisecond */
};

/* Start with {0}. */
struct app_events {
    const char *name;         /* of the app that the command's argument names; NULL: none */
    struct app_event *events; /* newest first */
    size_t count;
    struct app_view view;
    struct app_list list;
};

/* Reads the events of the app that the argument names, or of all apps if there is no argument.
 * There are none if it names a VM. Returns an exit code. */
int app_events_read(struct command *command, struct app_events *events);
/* Whether a VM of this name is a replica of one of those apps. */
bool app_events_covers(const struct app_events *events, const char *name);
void app_events_fini(struct app_events *events);

#endif
