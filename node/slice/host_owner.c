#include <sodium.h>
#include <stdlib.h>
#include <sys/mman.h>

#include "node/etcd/etcd.h"
#include "node/slice/cookie.h"
#include "node/slice/core/state/snapshot.h"
#include "node/slice/events_tell.h"
#include "node/slice/host_parts.h"
#include "node/slice/owner_memory.h"
#include "node/slice/unproved.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"
#include "proto/base/log.h"

enum {
    RECORDS_MAX = 131072,
    FLIGHTS_MAX = 8192,
    EVENTS_MAX = 65536,
    EVENTS_BYTES_MAX = 64 << 20,
};

struct owner_now host_now(void)
{
    return (struct owner_now){.boot_ms = fly_clock_boot_ms(), .wall_ms = fly_clock_wall_ms()};
}

uint64_t host_random(void)
{
    uint64_t value = 0;

    while (value == 0) {
        randombytes_buf(&value, sizeof value);
    }
    return value;
}

enum fly_status host_owner_make(struct host *h, struct fly_error *error)
{
    struct owner_config config = {
        .slice = {.machines_max = SLICE_MACHINES_MAX,
                  .records_max = RECORDS_MAX,
                  .memory_max = h->memory_max,
                  .jobs_max = WORK_JOBS_MAX,
                  .hash_seed = host_random()},
        .tag = h->config.tag,
        .root_tag = h->config.root_tag,
        .flights_max = FLIGHTS_MAX,
        .earmark_life_ms = SLICE_EARMARK_LIFE_MS,
        .events_max = EVENTS_MAX,
        .events_bytes_max = EVENTS_BYTES_MAX,
        .boot = host_random(),
        .seed = host_random(),
        .standby = h->standby,
        .awaits_fences = true,
    };
    h->owner = owner_memory_make(&config, &h->owner_bytes, error);
    if (h->owner == NULL) {
        return error->status;
    }
    h->memory_max = config.slice.memory_max;
    h->told = 0;
    return FLY_OK;
}

void host_set_key_home(struct host *h, uint32_t tag)
{
    h->config.root_tag = tag;
    if (h->owner != NULL) {
        owner_set_key_home(h->owner, tag);
    }
}

void host_owner_tick(struct host *h, struct owner_now now)
{
    owner_set_earmark_life(h->owner,
                           SLICE_EARMARK_LIFE_MS +
                               (h->log.etcd != NULL ? etcd_patience_ms(h->config.etcd) : 0));
    owner_tick(h->owner, now);
    event_expiry_tick(&h->expiry, owner_retained(h->owner),
                      slice_totals(host_state(h))->incarnation, now.boot_ms);
}

void host_owner_unmake(struct host *h)
{
    if (h->owner != NULL) {
        const uint64_t wanted = slice_memory_wanted(owner_state(h->owner));
        h->memory_max = wanted > h->memory_max ? wanted : h->memory_max;
        FLY_CHECK(munmap(h->owner, h->owner_bytes) == 0);
        h->owner = NULL;
        picture_fini(&h->picture);
    }
}

void host_die(struct host *h, const struct fly_error *error)
{
    if (!h->dead) {
        h->dead = true;
        h->config.hooks.fatal(h->config.user, error);
    }
}

void host_allow_stamps(struct host *h)
{
    h->allows_stamps = true;
}

void host_allow_formats(struct host *h)
{
    h->allows_formats = true;
    downtime_allow_corrections(h->downtime);
    if (h->owner == NULL) {
        return;
    }
    owner_allow_formats(h->owner);
    if (!h->standby) {
        if (h->config.memory_max <= h->memory_max) {
            owner_bound_memory(h->owner, h->config.memory_max, SLICE_WHOLE_MAX);
        }
        owner_allow_series(h->owner);
    }
}

void host_follow_to(struct host *h, uint64_t seq)
{
    if (h->log.etcd != NULL && !h->log_closing && slice_totals(host_state(h))->seq < seq) {
        etcd_log_look(h->log.etcd);
    }
}

struct owner *host_ready_owner(struct host *h)
{
    return h->owner != NULL && owner_ready(h->owner) ? h->owner : NULL;
}

const struct slice_state *host_state(const struct host *h)
{
    return owner_state(h->owner);
}

void host_stats(const struct host *h, struct host_stats *out)
{
    *out = (struct host_stats){.recoveries = h->recoveries, .failures = h->failures};
    host_log_stats(&h->log, &out->journal);
    if (h->owner != NULL) {
        out->owner = *owner_counters(h->owner);
        out->ready = owner_ready(h->owner);
    }
}

/* --- answers --- */

void host_owe_skip(struct host *h, uint64_t term)
{
    h->rescued_term = h->is_rescued && h->rescued_term < term ? h->rescued_term : term;
    h->is_rescued = true;
}

/* The store that was lost may have given further numbers to VMs and events, and may have used keys.
 * A user who still has such an id must not reach somebody else's VM with it. */
static void skip_lost_numbers(struct host *h)
{
    const struct slice_totals *sum = slice_totals(host_state(h));
    const struct owner_call loss = {
        .kind = OWNER_LOSS,
        .cookie = cookie_encode((struct cookie){.kind = COOKIE_QUIET}),
        .incarnation = sum->incarnation,
        .seq = (h->rival.seq > sum->seq ? h->rival.seq : sum->seq) + 1,
        .skip = etcd_skip(h->config.etcd, h->rival.seq == 0 ? h->rescued_term : 0)};

    owner_call(h->owner, &loss, host_now());
}

static bool is_skip(const struct owner_answer *answer)
{
    return answer->kind == OWNER_LOSS && cookie_decode(answer->cookie).kind == COOKIE_QUIET;
}

void host_hand_out(struct host *h)
{
    struct owner_answer answer;

    while (h->owner != NULL && owner_next_answer(h->owner, &answer)) {
        if (is_skip(&answer)) {
            if (answer.code == OWNER_DONE_OK) {
                h->is_rescued = false;
                h->rival.seq = 0;
                h->config.hooks.restored(h->config.user, host_state(h));
            }
            continue;
        }
        if (h->log.etcd != NULL && unproved_is(&answer)) {
            unproved_hold(&h->unproved, &answer, etcd_log_mark(h->log.etcd));
            continue;
        }
        if (h->log.etcd != NULL && answer.logged) {
            gather_answered(&h->gather, fly_clock_boot_ms());
        }
        h->config.hooks.answer(h->config.user, &answer);
    }
}

void host_on_proved(void *user, uint64_t mark)
{
    struct host *h = user;
    struct owner_answer *answer = NULL;

    while ((answer = unproved_next(&h->unproved, mark)) != NULL) {
        h->config.hooks.answer(h->config.user, answer);
        free(answer);
    }
}

void host_owner_stop(struct host *h, enum fly_status status, const char *text)
{
    struct owner_answer *answer = NULL;

    if (h->owner != NULL) {
        owner_stop(h->owner, status, text);
        host_hand_out(h);
    }
    while ((answer = unproved_give_up(&h->unproved)) != NULL) {
        h->config.hooks.answer(h->config.user, answer);
        free(answer);
    }
}

/* --- the log's hooks --- */

static void on_apply(void *user, uint64_t index, uint64_t term, const uint8_t *data, size_t size)
{
    struct host *h = user;
    struct fly_error error;

    (void)term;
    if (h->dead) {
        return;
    }
    if (owner_apply(h->owner, data, size, &error) != FLY_OK) {
        (void)fly_error_wrap(&error, "log entry %llu", (unsigned long long)index);
        owner_stop(h->owner, FLY_DATA_LOSS, "the slice's log cannot be read");
        host_die(h, &error);
        return;
    }
    if (!h->reading) {
        h->told = events_tell(h->owner, h->told, &h->config);
    }
    if (owner_ready(h->owner) && h->reopen_ms != 0) {
        h->reopen_ms = 0;
        if (!h->rival.has_led) {
            h->rival.has_led = true;
            h->rival.first_number = slice_totals(host_state(h))->vms_created;
        }
        if (h->is_rescued || h->rival.seq != 0) {
            skip_lost_numbers(h);
        }
        if (h->reopening) {
            h->reopening = false;
            h->recoveries++;
            fly_log_info("journal.recovered", F_STR("dir", h->config.dir),
                         F_U64("recoveries", h->recoveries));
        }
        h->config.hooks.ready(h->config.user);
    }
}

void host_was_read(struct host *h)
{
    h->reading = false;
    if (slice_totals(owner_state(h->owner))->tag != 0) {
        const uint64_t last_term = slice_totals(host_state(h))->term;
        if (h->log.etcd != NULL && last_term < etcd_term_floor(h->config.etcd)) {
            host_owe_skip(h, last_term);
        }
        h->told = events_tell(h->owner, h->told, &h->config);
        h->config.hooks.restored(h->config.user, owner_state(h->owner));
    }
}

static void *on_view(void *user)
{
    struct host *h = user;

    return h->allows_formats || h->founded ? picture_take(&h->picture, h->owner) : NULL;
}

static enum fly_status on_encode(void *user, void *view, uint8_t **data, size_t *size)
{
    const struct host *h = user;

    return picture_encode(&h->picture, view, data, size);
}

static void on_release(void *user, void *view)
{
    struct host *h = user;

    slice_view_drop(owner_state(h->owner), view);
}

static enum fly_status on_restore(void *user, const uint8_t *data, size_t size,
                                  struct fly_error *error)
{
    const struct host *h = user;

    return snapshot_decode(owner_state(h->owner), data, size, error);
}

static void on_restored(void *user)
{
    const struct host *h = user;

    picture_past(&h->picture, h->owner);
}

static uint64_t on_settled(void *user)
{
    const struct host *h = user;

    return snapshot_size_settled(slice_totals(owner_state(h->owner)));
}

const struct journal_hooks host_owner_hooks = {.apply = on_apply,
                                               .view = on_view,
                                               .encode = on_encode,
                                               .release = on_release,
                                               .restore = on_restore,
                                               .restored = on_restored,
                                               .settled = on_settled};
