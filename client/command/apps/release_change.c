#include "client/command/apps/release_change.h"

#include <stdio.h>
#include <string.h>

#include "client/cli/arguments.h"
#include "proto/model/compat/sentences.h"

bool release_change_find(const Fly__V1__App *app, uint32_t number,
                         char out[static RELEASE_CHANGE_SIZE])
{
    out[0] = '\0';
    for (size_t i = 0; app != NULL && i < app->n_history; i++) {
        const Fly__V1__AppEvent *event = app->history[i];
        if (event->kind == FLY__V1__APP_EVENT_KIND__APP_EVENT_DESTROYED) {
            break;
        }
        if (event->kind == FLY__V1__APP_EVENT_KIND__APP_EVENT_DEPLOYED &&
            event->release == number) {
            const struct deployed_change change = compat_deployed_change(event);
            (void)snprintf(out, RELEASE_CHANGE_SIZE, "%s", change.what);
            return true;
        }
    }
    return false;
}

uint32_t release_change_find_undoing(const Fly__V1__App *app, uint32_t number)
{
    for (size_t i = 0; i < app->n_history; i++) {
        const Fly__V1__AppEvent *event = app->history[i];
        if (event->kind == FLY__V1__APP_EVENT_KIND__APP_EVENT_DESTROYED) {
            break;
        }
        if (event->kind != FLY__V1__APP_EVENT_KIND__APP_EVENT_DEPLOYED ||
            event->release <= number) {
            continue;
        }
        const struct deployed_change change = compat_deployed_change(event);
        if (change.purpose == APP_PURPOSE(ROLLBACK) && change.rollback_service[0] == '\0' &&
            change.rollback_release < number) {
            return event->release;
        }
    }
    return 0;
}
