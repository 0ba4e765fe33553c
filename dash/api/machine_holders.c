#include "dash/api/machine_holders.h"

#include <stdlib.h>
#include <string.h>

#include "client/lib/holders.h"
#include "dash/api/task.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"

static const char *text_of(const json_t *machine, const char *name)
{
    const char *text = json_string_value(json_object_get(machine, name));

    return text != NULL ? text : "";
}

static bool is_in_use(const json_t *machine)
{
    return !json_equal(json_object_get(machine, "memory"), json_object_get(machine, "memory_free"));
}

/* The field's value if all machines in use have the same, else "". NULL: no machine is in use. */
static const char *common_text(const json_t *page, const char *name)
{
    const json_t *machines = json_object_get(page, "machines");
    const char *common = NULL;

    for (size_t i = 0; i < json_array_size(machines); i++) {
        const json_t *machine = json_array_get(machines, i);
        if (is_in_use(machine)) {
            const char *text = text_of(machine, name);
            common = common == NULL || strcmp(common, text) == 0 ? text : "";
        }
    }
    return common;
}

static void add_holders(json_t *page, const struct holders *holders)
{
    const json_t *machines = json_object_get(page, "machines");

    for (size_t i = 0; i < json_array_size(machines); i++) {
        json_t *machine = json_array_get(machines, i);
        if (is_in_use(machine)) {
            holders_add_json(
                machine, holders_of(holders, text_of(machine, "slice"), text_of(machine, "name")));
        }
    }
}

/* Runs on a thread of the pool, which has the page to itself. */
static void run(struct task *task, struct session *session)
{
    const json_t *machines = json_object_get(task->user, "machines");
    const char **names = (const char **)calloc(json_array_size(machines) + 1, sizeof *names);
    struct holders holders;
    size_t count = 0;

    FLY_CHECK(names != NULL);
    for (size_t i = 0; i < json_array_size(machines); i++) {
        if (is_in_use(json_array_get(machines, i))) {
            names[count++] = text_of(json_array_get(machines, i), "name");
        }
    }
    holders_fetch(&holders, session, common_text(task->user, "region"), names, count);
    free((void *)names);
    add_holders(task->user, &holders);
    holders_fini(&holders);
    task->status = FLY_OK;
}

static void on_ended(struct task *task)
{
    struct http_call *call = http_find(task->api->server, task->call);

    if (task->status != FLY_OK) {
        add_holders(task->user, &(struct holders){.has_failed = true});
    }
    if (call != NULL) {
        api_reply(call, 200, NULL, json_incref(task->user));
    }
    json_decref(task->user);
    task_destroy(task);
}

void api_reply_with_holders(struct api *api, struct http_call *call, json_t *page)
{
    if (common_text(page, "name") == NULL) {
        api_reply(call, 200, NULL, page);
        return;
    }
    struct task *task = task_create_launch(api, http_token(call), on_ended);
    task->run = run;
    task->user = page;
    task->action.until_ms = fly_clock_boot_ms() + HOLDERS_PAGE_MS;
    task->call = http_defer(call);
    if (!task_submit(task)) {
        task->status = FLY_RESOURCE_EXHAUSTED;
        on_ended(task);
    }
}
