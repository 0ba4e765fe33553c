/* health_fixture - judges the health of the app in fixture.h. */
#ifndef FLY_TESTS_UNIT_NODE_APPS_HEALTH_FIXTURE_H
#define FLY_TESTS_UNIT_NODE_APPS_HEALTH_FIXTURE_H

#include "node/platform/apps/core/decide/status.h"
#include "tests/unit/node/apps/fixture.h"

#define STATE(name) FLY__V1__VM_STATE__VM_STATE_##name
#define REASON(name) FLY__V1__VM_REASON__VM_REASON_##name

static struct app_status status;

/* `text` must be part of the cause; NULL: the app must have no problem. */
static inline void expect_health(const char *what, const char *state, const char *level,
                                 const char *text, bool alerts)
{
    app_status_fill(&status, x.app, &x.view);
    const Fly__V1__AppHealth *health = status.pb.health;
    const bool described = text == NULL
                               ? health->n_problems == 0
                               : health->n_problems > 0 && strstr(status.pb.cause, text) != NULL &&
                                     (health->problems[0]->alerts != 0) == alerts;

    if (strcmp(status.pb.state, state) != 0 || strcmp(health->level, level) != 0 || !described) {
        fail_msg("%s: %s and %s, with %zu problems: %s", what, status.pb.state, health->level,
                 health->n_problems, status.pb.cause);
    }
}

#endif
