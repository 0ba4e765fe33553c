#include "node/platform/runtime/keeper/base/state.h"

#include <fcntl.h>
#include <jansson.h>
#include <stdio.h>
#include <string.h>

#include "proto/base/check.h"
#include "proto/base/file.h"

void state_reason(const struct state *state, char out[static STATE_REASON_SIZE])
{
    const struct life *life = state->life;
    bool both = state->over[0] != '\0' && life->reason[0] != '\0';
    int size =
        snprintf(out, STATE_REASON_SIZE, "%s%s%s", state->over, both ? "; " : "", life->reason);

    if (size == 0) {
        (void)snprintf(out, STATE_REASON_SIZE, "%s", state->missing);
    }
    if (life->wait_ms > 0) {
        (void)snprintf(out + size, STATE_REASON_SIZE - (size_t)size, "; starts again in %d s",
                       (int)(life->wait_ms / 1000));
    }
}

const char *state_limit_name(enum life_limit limit)
{
    static const char *const names[] = {[LIMIT_NONE] = "none",
                                        [LIMIT_PROCESSES] = "processes",
                                        [LIMIT_DISK] = "disk",
                                        [LIMIT_READ_ONLY] = "read_only",
                                        [LIMIT_MEMORY] = "memory"};

    return names[limit];
}

void state_encode(const struct state *state, char out[static STATE_SIZE])
{
    const struct life *life = state->life;
    char reason[STATE_REASON_SIZE];

    state_reason(state, reason);
    json_t *reason_text = json_string(reason);
    if (reason_text == NULL) { /* a program's words need not be UTF-8 */
        for (char *at = reason; *at != '\0'; at++) {
            *at = (*at & 0x80) != 0 ? '?' : *at;
        }
        reason_text = json_string(reason);
    }
    json_t *all = json_pack("{s:I, s:s, s:b, s:I, s:o, s:I, s:s}", "turn", (json_int_t)state->turn,
                            "state", life_state_name(life->state), "healthy", (int)life->healthy,
                            "restarts", (json_int_t)life->restarts, "reason", reason_text,
                            "since_ms", (json_int_t)state->since_ms, "boot_id", state->boot_id);
    FLY_CHECK(all != NULL);
    (void)json_object_set_new(all, "keeper", json_integer(STATE_KEEPER_REVISION));
    (void)json_object_set_new(all, "release", json_string(FLY_VERSION));
    const enum life_limit limit = state->limit > life->limit ? state->limit : life->limit;
    (void)json_object_set_new(all, "limit", json_string(state_limit_name(limit)));
    if (life->end.known) {
        (void)json_object_set_new(
            all, life->end.signal != 0 ? "signal" : "exit_code",
            json_integer(life->end.signal != 0 ? life->end.signal : life->end.code));
    }
    if (life->end.known && life->end.evicted) {
        (void)json_object_set_new(all, "evicted", json_true());
    }
    if (life->end.known && life->end.over_memory) {
        (void)json_object_set_new(all, "over_memory", json_true());
    }
    if (life->end.known && life->end.refused && life->state != LIFE_STARTED &&
        life->state != LIFE_STOPPED) {
        (void)json_object_set_new(all, "refused", json_true());
    }
    if (life->state == LIFE_CREATING && life->trial != LIFE_UNTRIED) {
        (void)json_object_set_new(all, life->trial == LIFE_OVERDUE ? "overdue" : "checking",
                                  json_true());
    }
    if (state->child_killed) {
        (void)json_object_set_new(all, "child_killed", json_true());
    }
    if (state->sleeping) {
        (void)json_object_set_new(all, "sleeping", json_true());
    }
    if (state->pid != 0) {
        (void)json_object_set_new(all, "pid", json_integer(state->pid));
    }
    size_t size = json_dumpb(all, out, STATE_SIZE - 1, JSON_COMPACT);
    FLY_CHECK(size > 0 && size < STATE_SIZE);
    out[size] = '\0';
    json_decref(all);
}

bool state_store(const char *line, bool lasting)
{
    const struct fly_replacement how = {.temporary = "state.new",
                                        .mode = 0600,
                                        .durability = lasting ? FILE_SYNC_CONTENT : FILE_SYNC_NONE};
    char text[STATE_SIZE + 1];

    (void)snprintf(text, sizeof text, "%s\n", line);
    return fly_file_replace(AT_FDCWD, "state.json", text, strlen(text), &how);
}

bool state_was_sleeping(uint32_t turn, bool at_first)
{
    json_t *all = json_load_file("state.json", 0, NULL);
    const bool sleeping = all == NULL
                              ? at_first
                              : json_is_true(json_object_get(all, "sleeping")) &&
                                    json_integer_value(json_object_get(all, "turn")) == turn;

    json_decref(all);
    return sleeping;
}

bool state_has_turn(uint32_t turn)
{
    json_t *all = json_load_file("state.json", 0, NULL);
    const bool same = all != NULL && json_integer_value(json_object_get(all, "turn")) == turn;

    json_decref(all);
    return same;
}

void state_read_boot_id(char out[static STATE_BOOT_SIZE])
{
    (void)fly_file_read_text(AT_FDCWD, "/proc/sys/kernel/random/boot_id", FILE_FOLLOW, out,
                             STATE_BOOT_SIZE);
    out[strcspn(out, "\n")] = '\0';
}
