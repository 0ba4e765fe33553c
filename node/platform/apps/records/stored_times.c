#include "node/platform/apps/records/stored_times.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "node/platform/runtime/keeper/base/state.h"
#include "node/statedir/late_file.h"
#include "proto/base/check.h"
#include "proto/base/log.h"
#include "proto/model/placement.h"

#define FILE_NAME "app-times"

enum {
    FILE_MAX = 16 << 20,
    SAVE_MS = 1000,  /* most starts end sooner, and cause no write */
    GRAIN_MS = 5000, /* of a rollout's times, which change all the time */
    KEY_SIZE = FLY_NAME_SIZE + FLY_SUBJECT_SIZE + 16,
};

struct stored_times {
    json_t *all;            /* "boot", and a member for each NAME/OWNER/PART */
    json_t *saved;          /* a shallow copy of what the file has */
    struct late_file *file; /* NULL: there is no state directory */
    uint64_t version;
    bool changed;
    int64_t save_ms; /* INT64_MAX: no change waits */
};

/* Without the file, the limits only begin again. */
static json_t *load(const struct folder *folder)
{
    char *text = malloc(FILE_MAX);
    struct fly_error error = {.text = "the file is damaged"};
    ssize_t size = 0;

    FLY_CHECK(text != NULL);
    const bool read = folder_read(folder, FILE_NAME, text, FILE_MAX, &size, &error) == FLY_OK;
    json_t *all = read && size >= 0 ? json_loadb(text, (size_t)size, 0, NULL) : NULL;
    if (all == NULL && (!read || size >= 0)) {
        fly_log_warn("apps.times_not_read", F_STR("file", FILE_NAME), F_STR("error", error.text));
    }
    free(text);
    return all;
}

struct stored_times *times_open(const struct folder *folder)
{
    struct stored_times *t = calloc(1, sizeof *t);
    char boot[STATE_BOOT_SIZE];

    FLY_CHECK(t != NULL);
    state_read_boot_id(boot);
    t->all = folder != NULL ? load(folder) : NULL;
    const char *stored = json_string_value(json_object_get(t->all, "boot"));
    if (stored == NULL || boot[0] == '\0' || strcmp(stored, boot) != 0) {
        json_decref(t->all);
        t->all = json_pack("{s:s}", "boot", boot);
    }
    t->saved = json_copy(t->all);
    FLY_CHECK(t->saved != NULL);
    t->file = folder != NULL ? late_file_create(folder, FILE_NAME) : NULL;
    t->save_ms = INT64_MAX;
    return t;
}

static void save(struct stored_times *t)
{
    if (t->file != NULL && !json_equal(t->all, t->saved)) {
        char *text = json_dumps(t->all, JSON_COMPACT);
        json_decref(t->saved);
        t->saved = json_copy(t->all);
        FLY_CHECK(text != NULL && t->saved != NULL);
        late_file_put(t->file, text, strlen(text), ++t->version);
    }
    t->changed = false;
    t->save_ms = INT64_MAX;
}

void times_close(struct stored_times *t)
{
    save(t);
    late_file_destroy(t->file);
    json_decref(t->all);
    json_decref(t->saved);
    free(t);
}

void times_turn(struct stored_times *t, int64_t now_ms)
{
    if (now_ms >= t->save_ms) {
        save(t);
    } else if (t->changed && t->save_ms == INT64_MAX) {
        t->save_ms = now_ms + SAVE_MS;
    }
}

int64_t times_deadline(const struct stored_times *t)
{
    return t->save_ms;
}

static void format_key(const Fly__V1__App *app, const char *part, char key[static KEY_SIZE])
{
    (void)snprintf(key, KEY_SIZE, "%s/%s/%s", app->name, app->owner, part);
}

json_t *times_get(const struct stored_times *t, const Fly__V1__App *app, const char *part)
{
    char key[KEY_SIZE];

    format_key(app, part, key);
    return json_object_get(t->all, key);
}

void times_put(struct stored_times *t, const Fly__V1__App *app, const char *part, json_t *value)
{
    char key[KEY_SIZE];

    format_key(app, part, key);
    if (value == NULL) {
        t->changed = json_object_del(t->all, key) == 0 || t->changed;
    } else {
        t->changed = t->changed || !json_equal(value, json_object_get(t->all, key));
        (void)json_object_set_new(t->all, key, value);
    }
}

static json_int_t coarse(int64_t ms)
{
    return ms - ms % GRAIN_MS;
}

void times_put_rollout(struct stored_times *t, const Fly__V1__App *app,
                       const struct app_timers *timers)
{
    const bool counts = app->rollout != NULL && timers->generation == app->generation &&
                        timers->destroyed_ms == app->destroyed_ms &&
                        timers->release == app->rollout->release->number &&
                        timers->phase == app->rollout->phase &&
                        (timers->waited_ms >= GRAIN_MS || timers->extended_ms >= GRAIN_MS ||
                         timers->failing_ms >= GRAIN_MS || timers->undoing_ms >= GRAIN_MS);

    times_put(t, app, "rollout",
              !counts
                  ? NULL
                  : json_pack("{s:I,s:I,s:I,s:I,s:I}", "step", (json_int_t)app->step_id, "waited",
                              coarse(timers->waited_ms), "extended", coarse(timers->extended_ms),
                              "failing", coarse(timers->failing_ms), "undoing",
                              coarse(timers->undoing_ms)));
}

void times_get_rollout(const struct stored_times *t, const Fly__V1__App *app, int64_t now_ms,
                       struct app_timers *timers)
{
    json_t *stored = app->rollout != NULL ? times_get(t, app, "rollout") : NULL;
    json_int_t step = 0;
    json_int_t ms[4] = {0};

    if (stored != NULL &&
        json_unpack(stored, "{s:I,s:I,s:I,s:I,s:I}", "step", &step, "waited", &ms[0], "extended",
                    &ms[1], "failing", &ms[2], "undoing", &ms[3]) == 0 &&
        (uint64_t)step == app->step_id) {
        *timers = (struct app_timers){.generation = app->generation,
                                      .destroyed_ms = app->destroyed_ms,
                                      .release = app->rollout->release->number,
                                      .phase = app->rollout->phase,
                                      .looked_ms = now_ms,
                                      .waited_ms = ms[0],
                                      .extended_ms = ms[1],
                                      .failing_ms = ms[2],
                                      .undoing_ms = ms[3]};
    }
}
