#include "node/cluster/keys/sync.h"

#include <sodium.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "node/cluster/keys/exchange.h"
#include "node/cluster/keys/worker.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"
#include "proto/base/clock_watch.h"
#include "proto/base/log.h"
#include "proto/model/cluster_version.h"

enum {
    CALL_MS = 2000,
    CATCH_UP_MS = 3000,   /* no further contact is asked after this */
    CATCH_UP_ANSWERS = 2, /* one answer may come from a node that was revoked meanwhile */
    ROUND_PAUSE_MS = 50,  /* lets changes of many members gather */
    PULL_PAUSE_MS = 250,  /* doubles while a difference stays */
    PULL_PAUSE_MAX_MS = 30000,
    ABSENT_PAUSE_MS = 10000,
    ALONE_PAUSE_MS = 2000,
    LEARN_MEMBERS_MS = 3000, /* before this, gossip may not know all live nodes */
    ROTATION_LOOK_MS = 200,
    IDLE_MS = 600000,
    WARNING_PAUSE_MS = 60000,
};

struct key_sync {
    struct key_store *store;
    struct contacts *contacts;
    struct gossip_thread *gossip;
    void (*on_revoked)(void *user);
    void *user;
    pthread_t thread;
    bool started;
    struct old_peer old_peer;

    pthread_mutex_t mutex;
    pthread_cond_t changed;
    bool woken;
    bool ending;
    bool told_revoked;
    struct node_id revoked_by;
    int64_t warn_ms;

    /* the thread's own */
    int64_t started_ms;
    int64_t pull_ms;
    int64_t pull_pause_ms;
    uint32_t differences; /* a digest of what differed in the last round */
    int64_t absent_ms;    /* of the last call to an absent contact */
    uint32_t absent_turn;
};

/* What gossip knows at one moment. */
struct members {
    struct gossip_member *items;
    uint32_t count;
};

static int64_t earlier(int64_t a, int64_t b)
{
    return a < b ? a : b;
}

static bool is_up(const struct gossip_member *m)
{
    return m->state == GOSSIP_ALIVE || m->state == GOSSIP_SUSPECT;
}

static bool is_holder(const struct gossip_member *m)
{
    return (m->credential.roles & NODE_ROLE_ADMIT) != 0;
}

static const struct gossip_member *find(const struct members *all, const struct contact *contact)
{
    for (uint32_t i = 0; i < all->count; i++) {
        if (node_id_equal(&all->items[i].credential.id, &contact->credential.id)) {
            return &all->items[i];
        }
    }
    return NULL;
}

/* Also updates the contacts. The caller frees `items`. */
static struct members look(struct key_sync *y)
{
    struct members all = {.items = malloc(DIRECTORY_MEMBERS_MAX * sizeof *all.items)};
    const int64_t wall_ms = fly_clock_wall_ms();
    struct contact contact;

    FLY_CHECK(all.items != NULL);
    if (y->gossip != NULL) {
        const uint32_t count = gossip_thread_members(y->gossip, all.items, DIRECTORY_MEMBERS_MAX);
        all.count = count < DIRECTORY_MEMBERS_MAX ? count : DIRECTORY_MEMBERS_MAX;
    }
    for (uint32_t i = 0; i < all.count; i++) {
        const struct gossip_member *m = &all.items[i];
        if (!m->self && is_up(m)) {
            contact_of(m, wall_ms, &contact);
            contacts_note(y->contacts, &contact);
        }
    }
    return all;
}

/* Without the nodes that are no longer accepted. The caller frees the array. */
static struct contact *accepted_contacts(struct key_sync *y, uint32_t *count)
{
    uint32_t all = 0;
    struct contact *contacts = contacts_copy(y->contacts, &all);

    *count = 0;
    for (uint32_t i = 0; i < all; i++) {
        if (key_store_accepts(y->store, &contacts[i].credential.id)) {
            contacts[(*count)++] = contacts[i];
        } else {
            contacts_drop(y->contacts, &contacts[i].credential.id);
        }
    }
    return contacts;
}

static void warn(struct key_sync *y, const char *node, const struct fly_error *error)
{
    const int64_t now_ms = fly_clock_boot_ms();

    (void)pthread_mutex_lock(&y->mutex);
    const bool due = now_ms >= y->warn_ms;
    y->warn_ms = due ? now_ms + WARNING_PAUSE_MS : y->warn_ms;
    (void)pthread_mutex_unlock(&y->mutex);
    if (due) {
        fly_log_warn("keys.not_synced", F_STR("node", node), F_STR("error", error->text));
    }
}

/* An unreachable node is not logged here: gossip reports it. */
static bool exchange(struct key_sync *y, const struct contact *to, uint32_t *software)
{
    struct fly_error error;
    struct key_answer heard;
    const enum fly_status status = key_exchange_call(y->store, to, CALL_MS, &heard, &error);
    const bool revoked = heard.revoked;

    if (software != NULL) {
        *software = heard.software;
    }
    if (revoked) {
        (void)pthread_mutex_lock(&y->mutex);
        y->told_revoked = true;
        y->revoked_by = to->credential.id;
        (void)pthread_mutex_unlock(&y->mutex);
    }
    if (revoked && y->on_revoked != NULL) {
        y->on_revoked(y->user);
    } else if (status != FLY_OK && status != FLY_UNAVAILABLE && status != FLY_DEADLINE_EXCEEDED) {
        warn(y, to->credential.name, &error);
    }
    return status == FLY_OK;
}

bool key_sync_is_revoked(struct key_sync *y)
{
    (void)pthread_mutex_lock(&y->mutex);
    const bool told = y->told_revoked;
    const struct node_id by = y->revoked_by;
    (void)pthread_mutex_unlock(&y->mutex);
    return told && key_store_accepts(y->store, &by);
}

/* --- before the node runs --- */

void key_sync_catch_up(struct key_sync *y)
{
    const int64_t until_ms = fly_clock_boot_ms() + CATCH_UP_MS;
    uint32_t count = 0;
    struct contact *contacts = accepted_contacts(y, &count);
    uint32_t answers = 0;
    bool met_recent = false;

    for (uint32_t i = 0; i < count && answers < CATCH_UP_ANSWERS && fly_clock_boot_ms() < until_ms;
         i++) {
        uint32_t software = 0;
        answers += exchange(y, &contacts[i], &software);
        met_recent = met_recent || software >= SOFTWARE_PREVIOUS;
        if (software != 0 && software < SOFTWARE_PREVIOUS &&
            (contacts[i].credential.roles & NODE_ROLE_PEER) != 0) {
            y->old_peer.software = software;
            memcpy(y->old_peer.name, contacts[i].credential.name, sizeof y->old_peer.name);
        }
    }
    y->old_peer.software = met_recent ? 0 : y->old_peer.software;
    free(contacts);
}

const struct old_peer *key_sync_old_cluster(const struct key_sync *y)
{
    return y->old_peer.software != 0 ? &y->old_peer : NULL;
}

enum fly_status key_sync_first(struct key_sync *y, const struct contact *admitter,
                               struct fly_error *error)
{
    struct key_answer heard;
    const enum fly_status status = key_exchange_call(y->store, admitter, CALL_MS, &heard, error);
    struct fly_error save_error;

    contacts_note(y->contacts, admitter);
    if (contacts_save(y->contacts, &save_error) != FLY_OK) {
        *error = save_error;
        return save_error.status;
    }
    return status;
}

/* --- join tokens --- */

enum fly_status key_sync_replicate(struct key_sync *y, struct fly_error *error)
{
    const struct members all = look(y);
    const int64_t wall_ms = fly_clock_wall_ms();
    uint32_t count = 0;
    struct contact *contacts = accepted_contacts(y, &count);
    uint32_t holders = 0;
    uint32_t stored = 1;
    const char *missing = "";

    while (holders < count && contact_is_holder(&contacts[holders]) &&
           wall_ms - contacts[holders].seen_ms < CONTACT_FRESH_MS) {
        holders++;
    }
    for (uint32_t i = 0; i < holders; i++) {
        const struct gossip_member *m = find(&all, &contacts[i]);
        const bool worth_asking = m != NULL ? is_up(m) : 2 * stored < holders + 1;
        if (worth_asking && exchange(y, &contacts[i], NULL)) {
            stored++;
        } else {
            missing = contacts[i].credential.name;
        }
    }
    const enum fly_status status =
        2 * stored >= holders + 1
            ? FLY_OK
            : fly_error_set(error, FLY_UNAVAILABLE,
                            "only %u of %u key holders are reachable, and join tokens need half of "
                            "them; start %s, or if it is lost, run `flyrpc members forget %s`",
                            stored, holders + 1, missing, missing);
    free(contacts);
    free(all.items);
    return status;
}

/* --- the thread's round; each step returns when it is next due --- */

static int64_t advance(struct key_sync *y, const struct members *all, int64_t now_ms)
{
    struct key_view view;
    struct fly_error error;

    if (key_store_book(y->store) == NULL) {
        return INT64_MAX;
    }
    key_store_lock(y->store);
    key_store_view(y->store, &view);
    bool agreed = y->gossip == NULL || now_ms >= y->started_ms + LEARN_MEMBERS_MS;
    for (uint32_t i = 0; i < all->count; i++) {
        const struct gossip_member *m = &all->items[i];
        agreed = agreed && (!is_up(m) || m->meta.keys.trust == view.digests.trust);
    }
    struct trust *t = key_store_draft(y->store);
    const bool can_sign = key_store_has_secret(y->store, t->series[TRUST_TOKEN].keys[0].bytes);
    const bool has_step = trust_advance(t, can_sign, fly_clock_wall_ms() + clock_watch_behind_ms(),
                                        clock_watch_passed_ms());
    if (has_step && agreed && key_store_commit(y->store, &error) != FLY_OK) {
        warn(y, key_store_identity(y->store)->credential.name, &error);
    }
    key_store_unlock(y->store);
    sodium_memzero(&view, sizeof view);
    return has_step ? now_ms + ROTATION_LOOK_MS : INT64_MAX;
}

/* Key holders ask each other. Other nodes ask key holders, or anybody while no key holder is up. */
static bool differs(const struct gossip_member *m, const struct gossip_keys *own, bool holder,
                    bool any_holder)
{
    if (m->self || m->state != GOSSIP_ALIVE || (!is_holder(m) && (holder || any_holder))) {
        return false;
    }
    return m->meta.keys.trust != own->trust || (holder && m->meta.keys.secrets != own->secrets);
}

static int64_t pull(struct key_sync *y, const struct members *all, int64_t now_ms)
{
    const bool holder = key_store_book(y->store) != NULL;
    const struct gossip_member *chosen = NULL;
    struct key_view view;
    bool any_holder = false;
    uint32_t candidates = 0;

    key_store_view(y->store, &view);
    const struct gossip_keys own = view.digests;
    sodium_memzero(&view, sizeof view);
    uint32_t differences = own.trust ^ own.secrets;
    for (uint32_t i = 0; i < all->count; i++) {
        any_holder = any_holder || (is_holder(&all->items[i]) && is_up(&all->items[i]));
    }
    for (uint32_t i = 0; i < all->count; i++) {
        const struct gossip_member *m = &all->items[i];
        if (differs(m, &own, holder, any_holder)) {
            differences += m->meta.keys.trust ^ m->meta.keys.secrets ^ m->generation;
            chosen = randombytes_uniform(++candidates) == 0 ? m : chosen;
        }
    }
    if (differences != y->differences) {
        y->differences = differences;
        y->pull_pause_ms = PULL_PAUSE_MS;
        y->pull_ms = now_ms;
    }
    if (chosen != NULL && now_ms >= y->pull_ms) {
        struct contact contact;
        contact_of(chosen, 0, &contact);
        (void)exchange(y, &contact, NULL);
        y->pull_ms = fly_clock_boot_ms() + y->pull_pause_ms;
        y->pull_pause_ms = earlier(2 * y->pull_pause_ms, PULL_PAUSE_MAX_MS);
    }
    return chosen != NULL ? y->pull_ms : INT64_MAX;
}

/* A node that hears nobody tries all contacts in turn. Others try only key holders. */
static int64_t call_absent(struct key_sync *y, const struct members *all, int64_t now_ms)
{
    uint32_t count = 0;
    struct contact *contacts = accepted_contacts(y, &count);
    uint32_t absent = 0;
    bool alone = true;

    for (uint32_t i = 0; i < all->count; i++) {
        alone = alone && (all->items[i].self || all->items[i].state != GOSSIP_ALIVE);
    }
    for (uint32_t i = 0; i < count; i++) {
        const struct gossip_member *m = find(all, &contacts[i]);
        if (alone || (contact_is_holder(&contacts[i]) && (m == NULL || m->state == GOSSIP_DEAD))) {
            contacts[absent++] = contacts[i];
        }
    }
    const int64_t pause_ms = alone ? ALONE_PAUSE_MS : ABSENT_PAUSE_MS;
    if (absent > 0 && now_ms >= y->absent_ms + pause_ms) {
        (void)exchange(y, &contacts[y->absent_turn++ % absent], NULL);
        y->absent_ms = fly_clock_boot_ms();
    }
    free(contacts);
    return absent > 0 ? y->absent_ms + pause_ms : INT64_MAX;
}

static int64_t run_round(struct key_sync *y)
{
    const struct members all = look(y);
    const int64_t now_ms = fly_clock_boot_ms();
    struct fly_error error;
    int64_t due_ms = now_ms + IDLE_MS;

    if (contacts_save(y->contacts, &error) != FLY_OK) {
        warn(y, "", &error);
    }
    due_ms = earlier(due_ms, advance(y, &all, now_ms));
    due_ms = earlier(due_ms, pull(y, &all, now_ms));
    if (y->gossip != NULL) {
        due_ms = earlier(due_ms, call_absent(y, &all, now_ms));
    }
    free(all.items);
    return due_ms;
}

/* Needs the mutex. */
static void sleep_for(struct key_sync *y, int64_t pause_ms, bool wakes)
{
    struct timespec until;

    FLY_CHECK(clock_gettime(CLOCK_MONOTONIC, &until) == 0);
    const int64_t ns = until.tv_nsec + (pause_ms > 0 ? pause_ms : 0) * 1000000;
    until.tv_sec += ns / 1000000000;
    until.tv_nsec = ns % 1000000000;
    while (!y->ending && !(wakes && y->woken) &&
           pthread_cond_timedwait(&y->changed, &y->mutex, &until) == 0) {
    }
}

static void *run(void *user)
{
    struct key_sync *y = user;

    (void)pthread_mutex_lock(&y->mutex);
    while (!y->ending) {
        y->woken = false;
        (void)pthread_mutex_unlock(&y->mutex);
        const int64_t due_ms = run_round(y);
        (void)pthread_mutex_lock(&y->mutex);
        sleep_for(y, ROUND_PAUSE_MS, false);
        sleep_for(y, due_ms - fly_clock_boot_ms(), true);
    }
    (void)pthread_mutex_unlock(&y->mutex);
    return NULL;
}

/* --- its life --- */

struct key_sync *key_sync_create(struct key_store *store)
{
    struct key_sync *y = calloc(1, sizeof *y);
    pthread_condattr_t monotonic;

    FLY_CHECK(y != NULL && pthread_mutex_init(&y->mutex, NULL) == 0);
    FLY_CHECK(pthread_condattr_init(&monotonic) == 0 &&
              pthread_condattr_setclock(&monotonic, CLOCK_MONOTONIC) == 0);
    FLY_CHECK(pthread_cond_init(&y->changed, &monotonic) == 0);
    (void)pthread_condattr_destroy(&monotonic);
    y->store = store;
    y->contacts = contacts_open(&key_store_identity(store)->folder);
    y->pull_pause_ms = PULL_PAUSE_MS;
    return y;
}

void key_sync_start(struct key_sync *y, struct gossip_thread *gossip,
                    void (*on_revoked)(void *user), void *user)
{
    y->gossip = gossip;
    y->on_revoked = on_revoked;
    y->user = user;
    y->started_ms = y->absent_ms = fly_clock_boot_ms();
    y->started = true;
    worker_start_thread(&y->thread, run, y);
}

void key_sync_wake(struct key_sync *y)
{
    (void)pthread_mutex_lock(&y->mutex);
    y->woken = true;
    (void)pthread_cond_signal(&y->changed);
    (void)pthread_mutex_unlock(&y->mutex);
}

void key_sync_stop(struct key_sync *y)
{
    struct fly_error error;

    if (!y->started) {
        return;
    }
    (void)pthread_mutex_lock(&y->mutex);
    y->ending = true;
    (void)pthread_cond_signal(&y->changed);
    (void)pthread_mutex_unlock(&y->mutex);
    (void)pthread_join(y->thread, NULL);
    y->started = false;
    if (contacts_save(y->contacts, &error) != FLY_OK) {
        warn(y, "", &error);
    }
}

struct contacts *key_sync_contacts(const struct key_sync *y)
{
    return y->contacts;
}

void key_sync_destroy(struct key_sync *y)
{
    if (y != NULL) {
        key_sync_stop(y);
        contacts_close(y->contacts);
        (void)pthread_cond_destroy(&y->changed);
        (void)pthread_mutex_destroy(&y->mutex);
        free(y);
    }
}
