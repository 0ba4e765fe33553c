#include "node/slice/host.h"

#include <stdlib.h>

#include "node/slice/failpoint.h"
#include "node/slice/host_parts.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"
#include "proto/base/clock_watch.h"
#include "proto/base/log.h"

enum {
    REOPEN_FIRST_MS = 100,
    REOPEN_MAX_MS = 5000,
    SILENT_MS = 1000,      /* a disk that owes an answer for so long is said to be silent */
    LOOKS_MAX = 30,        /* silent looks, one a second, before the node gives up */
    PICTURE_MS = 10,       /* until the state may be pictured */
    HOME_AGAIN_MS = 60000, /* after the folder took nothing */
};

/* --- the log's hooks that open or close it --- */

static void close_log(struct host *h);

/* The folder counts again. */
static void return_home(struct host *h)
{
    if (host_came_home(h)) {
        h->switches = true;
        close_log(h);
    }
}

static void on_written(uv_work_t *work, int status);

/* The log goes to the other place: its state first. */
static void on_move(uv_timer_t *timer)
{
    struct host *h = timer->data;
    const bool empty = slice_totals(owner_state(h->owner))->tag == 0;

    if (h->dead || h->closing || h->log_closing) {
        return;
    }
    if (!empty && !host_take_state(h)) { /* the journal takes a picture */
        FLY_CHECK(uv_timer_start(timer, on_move, PICTURE_MS, 0) == 0);
        return;
    }
    fly_log_info("slice.moves", F_STR("to", h->moves ? h->config.etcd_servers : h->config.dir),
                 F_U64("bytes", h->state.size));
    if (!h->moves) {
        h->writes = true;
        h->write.data = h;
        FLY_CHECK(uv_queue_work(h->config.loop, &h->write, host_write_home, on_written) == 0);
    } else {
        h->moves = host_note(h, true);
        h->moving_term = h->moves ? h->moving_term : 0; /* else the folder is opened again */
        close_log(h);
    }
}

static bool moves(struct host *h, uint64_t term)
{
    const enum host_way way = host_way(h);

    if (way == HOST_GOES) {
        h->moving_term = term;
        FLY_CHECK(uv_timer_start(&h->reopen, on_move, 0, 0) == 0);
    } else if (way == HOST_IS_BACK) {
        return_home(h);
    }
    return way != HOST_STAYS;
}

static void on_lead(void *user, uint64_t term)
{
    struct host *h = user;

    h->adoption.founds = false;
    if (h->dead || moves(h, term)) {
        return;
    }
    if (h->reading) {
        host_was_read(h);
    }
    if (h->log.etcd != NULL) {
        host_rival_end(h);
    }
    h->founded |= slice_totals(owner_state(h->owner))->tag == 0;
    downtime_lead(h->downtime, owner_state(h->owner), h->log.etcd != NULL, host_now());
    owner_lead(h->owner, term, host_random(), host_now());
    host_tick(h, host_now()); /* or its first entry waits for the loop to wake by itself */
}

static const char *recovers(const struct host *h)
{
    return h->switches ? "the slice's log is being moved and will be available in a moment"
           : h->log.etcd != NULL ? "the slice's log is being reloaded from etcd"
                                 : "the slice's disk failed; the node is recovering";
}

static void on_failed(void *user, const struct fly_error *error)
{
    struct host *h = user;
    const bool again = error->status != FLY_DATA_LOSS && error->status != FLY_FAILED_PRECONDITION;

    if (error->status == FLY_CANCELLED && h->log.etcd != NULL && !h->standby) {
        return_home(h);
        return;
    }
    if (error->status == FLY_FAILED_PRECONDITION && h->adoption.founds) {
        h->adoption.founds = false;
        h->moves = false;
        return_home(h);
        host_adopt_begin(h);
        return;
    }
    h->failures++;
    h->moving_term = 0;
    if (h->log.etcd != NULL && again) {
        fly_log_info("slice.read_again", F_STR("reason", error->text));
    } else {
        fly_log_error("journal.failed", F_STR("dir", h->config.dir), F_STR("error", error->text),
                      F_U64("failures", h->failures));
    }
    host_owner_stop(h, FLY_UNAVAILABLE, recovers(h));
    if (h->log.etcd != NULL) {
        h->config.hooks.lost(h->config.user);
    }
    if (host_log_stuck(&h->log)) {
        struct fly_error why = *error;
        (void)fly_error_wrap(&why, "%s: this process cannot reload the log: restart the node",
                             h->config.dir);
        host_die(h, &why);
    } else if (h->log.etcd != NULL && !again) {
        host_die(h, error);
    } else {
        close_log(h);
    }
}

static struct journal_hooks log_hooks(void)
{
    struct journal_hooks hooks = host_owner_hooks;

    hooks.lead = on_lead;
    hooks.failed = on_failed;
    return hooks;
}

/* --- opening, failing, opening again, closing --- */

static void open_etcd(struct host *h)
{
    const struct etcd_log_config config = {.loop = h->config.loop,
                                           .etcd = h->config.etcd,
                                           .cluster = h->config.cluster,
                                           .tag = h->config.tag,
                                           .hooks = log_hooks(),
                                           .founds = !h->standby,
                                           .expects = h->moved.tag != 0 && !h->moved.under_way,
                                           .proved = host_on_proved,
                                           .user = h,
                                           .founding = h->state,
                                           .founding_term = h->moving_term};

    host_ask_store(h, false);
    h->adoption.knows = true;
    h->adoption.is_due = false;
    h->adoption.founds = h->state.data != NULL;
    h->reading = h->state.data == NULL;
    h->state = (struct fly_bytes){.size = 0};
    h->moving_term = 0;
    etcd_log_open(&h->log.etcd, &config);
    etcd_log_want(h->log.etcd, h->wanted);
}

static enum fly_status open_journal(struct host *h, struct fly_error *error)
{
    const struct journal_config config = {
        .dir = h->config.dir, .loop = h->config.loop, .hooks = log_hooks(), .user = h};

    if (host_owner_make(h, error) != FLY_OK) {
        return error->status;
    }
    h->reading = true;
    enum fly_status status = journal_open(&h->log.journal, &config, error);
    h->reading = false;
    if (status != FLY_OK) {
        h->log.journal = NULL;
        host_owner_unmake(h);
    } else {
        host_was_read(h);
    }
    return status;
}

static enum fly_status log_start(struct host *h, struct fly_error *error)
{
    const uint64_t before = h->memory_max;

    if (h->moved.tag != 0 || h->standby || h->adoption.compares) {
        if (host_owner_make(h, error) != FLY_OK) {
            return error->status;
        }
        open_etcd(h);
        return FLY_OK;
    }
    enum fly_status status = open_journal(h, error);
    if (status != FLY_OK && h->memory_max > before) {
        status = open_journal(h, error);
    }
    return status;
}

/* The pause doubles until the slice was ready once more: on a full disk the log opens, and fails
 * again at its first entry. */
static void again_later(struct host *h)
{
    int64_t next_ms = h->reopen_ms == 0 ? REOPEN_FIRST_MS : 2 * h->reopen_ms;

    h->reopen_ms = next_ms < REOPEN_MAX_MS ? next_ms : REOPEN_MAX_MS;
    h->reopening = true;
}

static void on_reopen(uv_timer_t *timer)
{
    struct host *h = timer->data;
    struct fly_error error;

    if (h->dead || h->closing) {
        return;
    }
    enum fly_status status = log_start(h, &error);
    if (status == FLY_OK) {
        return; /* ready() or failed() will tell */
    }
    if (status == FLY_DATA_LOSS || status == FLY_UNIMPLEMENTED) {
        host_die(h, &error);
    } else {
        h->failures++;
        again_later(h);
        fly_log_error("journal.reopen_failed", F_STR("error", error.text),
                      F_I64("again_in_ms", h->reopen_ms));
        FLY_CHECK(uv_timer_start(&h->reopen, on_reopen, (uint64_t)h->reopen_ms, 0) == 0);
    }
}

static void free_host(uv_handle_t *handle)
{
    free(handle->data);
}

static void on_timer_closed(uv_handle_t *handle)
{
    struct host *h = handle->data;
    void (*closed)(void *) = h->closed;
    void *user = h->config.user;

    downtime_close(h->downtime);
    host_rival_end(h);
    free(h);
    closed(user);
}

static void on_log_closed(void *user)
{
    struct host *h = user;

    if (h->log.journal != NULL) {
        h->adoption.folder = *slice_totals(owner_state(h->owner));
        h->adoption.folder_jobs = work_totals(slice_work(owner_state(h->owner)))->numbers;
    }
    host_rival_closed(h);
    if (h->rival.saves) {
        host_save(h);
    }
    h->log = (struct host_log){.journal = NULL};
    h->log_closing = false;
    h->silent = false;
    h->looks = 0;
    h->look_ms = INT64_MAX;
    if (h->writes) {
        h->waits = true; /* host_written goes on */
        return;
    }
    if (h->moving_term != 0 && !h->closing) {
        open_etcd(h);
        return;
    }
    host_drop_state(h);
    host_owner_unmake(h);
    if (h->closing) {
        uv_close((uv_handle_t *)&h->reopen, on_timer_closed);
    } else if (h->switches) {
        h->switches = false;
        h->reopen_ms = REOPEN_FIRST_MS;
        FLY_CHECK(uv_timer_start(&h->reopen, on_reopen, 0, 0) == 0);
    } else {
        again_later(h);
        FLY_CHECK(uv_timer_start(&h->reopen, on_reopen, (uint64_t)h->reopen_ms, 0) == 0);
    }
}

static void on_written(uv_work_t *work, int status)
{
    struct host *h = work->data;

    (void)status;
    h->writes = false;
    h->moving_term = 0;
    host_drop_state(h);
    if (h->waits) {
        h->waits = false;
        on_log_closed(h);
    } else if (h->write_error.status == FLY_OK) {
        etcd_log_leave(h->log.etcd);
    } else {
        fly_log_warn("slice.stays", F_STR("error", h->write_error.text),
                     F_STR("effect", "the slice's log stays in etcd"));
        h->home_ms = fly_clock_boot_ms() + HOME_AGAIN_MS;
        h->together = true;
        h->switches = !h->adoption.compares; /* which would fail again at once */
        close_log(h);
    }
}

static void close_log(struct host *h)
{
    if (!h->log_closing) {
        h->log_closing = true;
        host_log_close(&h->log, on_log_closed, h);
    }
}

enum fly_status host_open(struct host **out, const struct host_config *config,
                          struct fly_error *error)
{
    struct host *h = calloc(1, sizeof *h);

    FLY_CHECK(h != NULL && uv_timer_init(config->loop, &h->reopen) == 0);
    h->config = *config;
    h->reopen.data = h;
    h->picture.dir = config->dir;
    h->memory_max = config->memory_max;
    h->reopen_ms = REOPEN_FIRST_MS;
    h->look_ms = INT64_MAX;
    fly_list_init(&h->unproved);
    h->standby = config->dir[0] == '\0';
    h->wanted = !h->standby;
    enum fly_status status = h->standby ? FLY_OK : host_find_log(h, error);
    h->together = config->etcd != NULL && (!config->stays || h->moved.tag != 0);
    h->downtime = downtime_open(config->dir);
    status = status == FLY_OK ? log_start(h, error) : status;
    if (status != FLY_OK) {
        downtime_close(h->downtime);
        uv_close((uv_handle_t *)&h->reopen, free_host);
        return status;
    }
    *out = h;
    return FLY_OK;
}

void host_close(struct host *h, void (*closed)(void *user))
{
    FLY_CHECK(!h->closing);
    h->closing = true;
    h->closed = closed;
    host_ask_store(h, false);
    host_owner_stop(h, FLY_UNAVAILABLE, "the node is stopping");
    if (host_log_open(&h->log)) {
        close_log(h);
    } else {
        uv_close((uv_handle_t *)&h->reopen, on_timer_closed);
    }
}

bool host_closes(const struct host *h)
{
    return !host_log_stuck(&h->log);
}

/* Closes the log in order to open it in its other place. */
static void reopen_elsewhere(struct host *h)
{
    h->switches = true;
    h->move_began_ms = fly_clock_boot_ms();
    host_owner_stop(h, FLY_UNAVAILABLE, recovers(h));
    if (h->log.etcd != NULL) {
        h->config.hooks.lost(h->config.user);
    }
    close_log(h);
}

void host_share(struct host *h, bool together)
{
    if (h->together == together || h->standby || h->dead || h->closing || h->adoption.compares ||
        (!together && fly_clock_boot_ms() < h->home_ms)) {
        return;
    }
    h->together = together;
    if (together == (h->log.etcd != NULL) || !host_log_open(&h->log) || h->log_closing ||
        h->moving_term != 0) {
        return; /* whoever opens it next sees it */
    }
    reopen_elsewhere(h);
}

void host_read_again(struct host *h, enum host_successor why, const char *state)
{
    struct fly_error error;

    if (why != HOST_RESCUED) {
        host_meet_rival(h, state);
    }
    if (why == HOST_RIVAL_THAT_SERVED && !h->standby) {
        h->rival.yields = h->rival.contends || !host_shares(h);
        /* It may take the lead between a stand-in's new term and its skip. */
        host_owe_skip(h, UINT64_MAX);
    }
    if (h->log.journal != NULL) { /* a rescued store may have missed the slice's departure */
        h->adoption.knows = false;
    }
    if (h->log.etcd != NULL && !h->log_closing && !h->dead && !h->closing) {
        (void)fly_error_set(&error, FLY_UNAVAILABLE, "the etcd cluster was recreated");
        on_failed(h, &error);
    }
}

/* --- calls and ticks --- */

void host_want(struct host *h, bool wanted)
{
    h->wanted = wanted;
    if (h->log.etcd != NULL && !h->log_closing) {
        etcd_log_want(h->log.etcd, wanted);
    }
}

void host_call(struct host *h, const struct owner_call *call, struct owner_now now)
{
    static const char doubts[] = "the slice's store may be an outdated copy: start all peers";
    const bool is_disputed = (call->kind == OWNER_OPEN || call->kind == OWNER_EARMARK) &&
                             h->config.etcd != NULL && etcd_is_disputed(h->config.etcd);

    if (h->owner != NULL && !is_disputed) {
        h->gather.calls++;
        owner_call(h->owner, call, now);
        return;
    }
    const struct owner_answer refused = {.cookie = call->cookie,
                                         .kind = call->kind,
                                         .code = OWNER_REFUSED,
                                         .status = FLY_UNAVAILABLE,
                                         .text = is_disputed ? doubts : recovers(h)};
    h->config.hooks.answer(h->config.user, &refused);
}

/* Usage takes the length of a reservation from these dates. The clock may have jumped back since
 * `now`. */
static int64_t choose_stamp_ms(const struct host *h, struct owner_now now)
{
    const struct steady_clock clock = clock_watch_steady();

    return h->allows_stamps && steady_clock_doubts(&clock) &&
                   llabs(clock.wall_ms - now.wall_ms) > TIMELINE_JUMP_MS
               ? clock.wall_ms
               : 0;
}

static void append_waiting(struct host *h, struct owner_now now)
{
    struct fly_error error;
    size_t size = 0;

    while (!gather_waits(&h->gather, host_log_free(&h->log), now.boot_ms) &&
           (size = owner_next_batch(h->owner, now, h->batch, sizeof h->batch)) > 0) {
        failpoint_pass(FAILPOINT_OWNER_BEFORE_APPEND);
        enum fly_status status = host_log_append(&h->log, h->batch, size, &error);
        failpoint_pass(FAILPOINT_OWNER_AFTER_APPEND);
        if (status != FLY_OK) {
            fly_log_warn("journal.refused", F_STR("error", error.text));
            owner_batch_refused(h->owner, status, "the slice's log is not accepting writes");
            if (!owner_ready(h->owner)) { /* it was the leader's first entry: begin again */
                on_failed(h, &error);
                return;
            }
        }
    }
}

/* Nothing is decided while the disk is silent; people and placement should know (DESIGN 8). */
static void watch_disk(struct host *h, struct owner_now now)
{
    struct journal_stats stats;

    host_log_stats(&h->log, &stats);
    const int64_t patience_ms = h->log.etcd != NULL ? etcd_patience_ms(h->config.etcd) : 0;
    bool silent = stats.unanswered_ms >= SILENT_MS + patience_ms;
    if (silent != h->silent) {
        h->silent = silent;
        fly_log_warn(silent ? "journal.silent" : "journal.answers", F_STR("dir", h->config.dir),
                     F_I64("unanswered_ms", stats.unanswered_ms),
                     F_U64("in_flight", stats.in_flight));
    }
    /* Looks are counted, not time: a node that was stopped itself finds a disk that has answered.
     */
    h->looks = !silent ? 0 : now.boot_ms >= h->look_ms ? h->looks + 1 : h->looks;
    h->look_ms = stats.in_flight > 0 ? now.boot_ms + SILENT_MS : INT64_MAX;
    if (h->looks >= LOOKS_MAX && h->log.journal != NULL) {
        struct fly_error error;
        (void)fly_error_set(&error, FLY_UNAVAILABLE,
                            "%s: the disk has not responded for %d s; acknowledged writes are "
                            "safe; restart the node",
                            h->config.dir, LOOKS_MAX);
        owner_stop(h->owner, FLY_UNAVAILABLE, "the slice's disk is not responding");
        host_hand_out(h);
        host_die(h, &error);
    }
}

void host_tick(struct host *h, struct owner_now now)
{
    if (h->owner == NULL || !host_log_open(&h->log)) {
        return;
    }
    /* A log that is being opened or moved has no end to compare. */
    if (h->adoption.is_due && !h->log_closing && !h->dead && h->moving_term == 0 &&
        owner_ready(h->owner)) {
        host_adopt_begin(h);
        reopen_elsewhere(h);
        return;
    }
    downtime_tick(h->downtime, h->owner, now);
    owner_set_stamp(h->owner, choose_stamp_ms(h, now));
    host_owner_tick(h, now);
    host_hand_out(h);
    if (h->owner != NULL) {
        append_waiting(h, now);
        host_hand_out(h);
    }
    if (host_log_open(&h->log) && !h->dead &&
        (h->look_ms == INT64_MAX || now.boot_ms >= h->look_ms)) {
        watch_disk(h, now);
    }
}

int64_t host_deadline(const struct host *h)
{
    int64_t due_ms = h->owner != NULL ? owner_deadline(h->owner) : INT64_MAX;

    due_ms =
        h->owner != NULL && host_log_open(&h->log) ? gather_deadline(&h->gather, due_ms) : due_ms;
    return h->look_ms < due_ms ? h->look_ms : due_ms;
}

bool host_founded(const struct host *h)
{
    return h->founded;
}

bool host_serving(const struct host *h)
{
    return h->owner != NULL && owner_ready(h->owner) && !h->silent;
}

struct owner *host_owner(struct host *h)
{
    return h->log.etcd == NULL || etcd_log_leads(h->log.etcd) ? host_ready_owner(h) : NULL;
}
