#include "client/command/lab/tend_rules.h"

#include <stdio.h>
#include <string.h>
#include <sys/wait.h>

#include "client/command/reserve/guard.h"
#include "proto/base/bytes.h"
#include "proto/base/check.h"
#include "proto/base/text.h"

/* Gives a command 2.5 s between SIGTERM and SIGKILL, in which `flyrpc ssh` ends its remote work. */
enum { PACE_MAX_MS = 15000 };

enum tend_result tend_result_of(int status)
{
    const int code = WIFEXITED(status) ? WEXITSTATUS(status) : -1;

    return code == 0                                             ? TEND_PASSED
           : code == GUARD_CANNOT_RUN || code == GUARD_NOT_FOUND ? TEND_UNRUNNABLE
                                                                 : TEND_FAILED;
}

bool tend_reports(bool was_down, enum tend_result result)
{
    return result == (was_down ? TEND_PASSED : TEND_FAILED);
}

bool tend_all_fail(const size_t results[static TEND_RESULTS], size_t machines)
{
    return results[TEND_PASSED] == 0 && results[TEND_FAILED] >= (machines == 1 ? 1 : 2);
}

static bool is_taken(const struct tend_slot *slot, int64_t now_ms)
{
    return slot->process != 0 || slot->rest_until_ms > now_ms;
}

static bool has_slot(const struct tend_slots *slots, const char *machine, int64_t now_ms)
{
    for (size_t i = 0; i < TEND_SLOTS; i++) {
        if (is_taken(&slots->all[i], now_ms) && strcmp(slots->all[i].machine, machine) == 0) {
            return true;
        }
    }
    return false;
}

struct tend_slot *tend_slots_admit(struct tend_slots *slots, size_t jobs, const char *machine,
                                   int64_t now_ms)
{
    if (slots->running >= jobs || has_slot(slots, machine, now_ms)) {
        return NULL;
    }
    for (struct tend_slot *slot = slots->all; slot < slots->all + TEND_SLOTS; slot++) {
        if (!is_taken(slot, now_ms)) {
            (void)fly_copy_string(slot->machine, sizeof slot->machine, machine);
            return slot;
        }
    }
    return NULL;
}

void tend_slots_started(struct tend_slots *slots, struct tend_slot *slot, int process,
                        bool is_retry)
{
    FLY_CHECK(slot->process == 0 && process > 0);
    slot->process = process;
    slot->is_retry = is_retry;
    slots->running++;
}

void tend_slots_make_room(struct tend_slots *slots, size_t jobs,
                          const char (*firsts)[FLY_NAME_SIZE], size_t count, int64_t now_ms)
{
    size_t needed = 0;

    for (size_t i = 0; i < count && slots->running >= jobs; i++) {
        needed += !has_slot(slots, firsts[i], now_ms);
    }
    if (now_ms >= slots->crowded_until_ms) {
        slots->crowded_since_ms = now_ms;
    }
    slots->crowded_until_ms = needed > 0 ? now_ms + 2 * (int64_t)TEND_YIELD_MS : 0;
    if (now_ms - slots->crowded_since_ms < TEND_YIELD_MS) {
        return;
    }
    for (size_t i = 0; i < TEND_SLOTS && needed > 0; i++) {
        needed -= slots->all[i].yields;
    }
    for (size_t i = 0; i < TEND_SLOTS && needed > 0; i++) {
        struct tend_slot *slot = &slots->all[i];
        if (slot->process != 0 && slot->is_retry && !slot->yields) {
            slot->yields = true;
            needed--;
        }
    }
}

void tend_slots_ended(struct tend_slots *slots, int process, enum tend_attempt attempt,
                      int64_t now_ms)
{
    static const int64_t rests_ms[] = {[TEND_LEASED] = 0,
                                       [TEND_NOTHING_TO_LEASE] = TEND_REST_STALE_MS,
                                       [TEND_CANNOT_LEASE] = TEND_REST_ERROR_MS};

    FLY_CHECK(process > 0);
    for (size_t i = 0; i < TEND_SLOTS; i++) {
        if (slots->all[i].process == process) {
            slots->all[i].process = 0;
            slots->all[i].yields = false;
            slots->all[i].rest_until_ms = now_ms + rests_ms[attempt];
            slots->running--;
        }
    }
}

struct hold_grant tend_grant(int64_t sent_ms, int64_t left_ms, int64_t lease_ms,
                             int64_t limit_at_ms)
{
    struct hold_grant grant = hold_grant_of(sent_ms, left_ms, lease_ms, 0);

    grant.pace_ms = grant.pace_ms < PACE_MAX_MS ? grant.pace_ms : PACE_MAX_MS;
    const int64_t beyond_ms = hold_notice_ms(&grant) - limit_at_ms;
    if (beyond_ms >= 0) {
        grant.until_ms -= beyond_ms;
        grant.is_last = true;
    }
    return grant;
}

void tend_tail_add(struct tend_tail *tail, const char *bytes, size_t size)
{
    const size_t room = sizeof tail->text;
    const size_t taken = size < room ? size : room;
    const size_t kept = tail->size < room - taken ? tail->size : room - taken;

    memmove(tail->text, tail->text + tail->size - kept, kept);
    memcpy(tail->text + kept, bytes + size - taken, taken);
    tail->size = kept + taken;
}

/* `out` has room for " | " in place of each byte. Returns its size. */
static size_t join_lines(const struct tend_tail *tail, char *out)
{
    const char *gap = "";
    size_t size = 0;

    for (size_t at = 0; at < tail->size;) {
        uint32_t c = 0;
        const size_t width = fly_text_next(tail->text + at, tail->size - at, &c);
        if (width > 0 && (c == '\n' || c == '\r' || c == ' ' || c == '\t')) {
            gap = c == '\n' || c == '\r' || strlen(gap) > 1 ? " | " : " ";
        } else {
            for (; size > 0 && gap[0] != '\0'; gap++) {
                out[size++] = gap[0];
            }
            gap = "";
            size += fly_text_put(width == 0 || c < ' ' || fly_text_unsafe(c) ? '?' : c, out + size);
        }
        at += width > 0 ? width : 1;
    }
    out[size] = '\0';
    return size;
}

void tend_tail_note(const struct tend_tail *tail, const char *why, char out[static FLY_NOTE_SIZE])
{
    char line[3 * sizeof tail->text + 4];
    const size_t size = join_lines(tail, line);

    fly_text_copy(why, out, FLY_NOTE_SIZE / 2, FLY_TEXT_LINE);
    const size_t used = strlen(out);
    const size_t room = FLY_NOTE_SIZE - used - sizeof ": ...";
    const char *from = line + (size > room ? size - room : 0);
    while (((unsigned char)from[0] & 0xc0) == 0x80) {
        from++;
    }
    if (size > 0) {
        (void)snprintf(out + used, FLY_NOTE_SIZE - used, ": %s%s", from > line ? "..." : "", from);
    }
}
