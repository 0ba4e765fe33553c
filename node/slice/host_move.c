/*
 * host_move - a slice's log moves between its folder and etcd. Only who leads it moves it, before
 * it says anything:
 *
 *   folder ─▶ "moved, under way" ─▶ state founded in etcd ─▶ leads there ─▶ "moved"
 *   etcd ─▶ state written into the folder ─▶ etcd's log ends ─▶ note removed ─▶ leads in the folder
 *
 * While the note is there, etcd is asked first, and decides.
 */
#include <stdlib.h>

#include "node/slice/home.h"
#include "node/slice/host_parts.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"
#include "proto/base/log.h"

enum fly_status host_find_log(struct host *h, struct fly_error *error)
{
    enum fly_status status = moved_read(h->config.dir, &h->moved, error);
    const bool own = strcmp(h->moved.servers, HOST_MEMBERS) == 0;

    if (status != FLY_OK || h->moved.tag == 0 ||
        (h->config.etcd != NULL && own == h->config.stays)) {
        return status;
    }
    if (own) {
        return fly_error_set(
            error, FLY_FAILED_PRECONDITION,
            "%.200s: this slice's log is in the managed etcd: start the node without --etcd, and "
            "move the logs to local disk first: flyrpc cluster store local",
            h->config.dir);
    }
    return fly_error_set(error, FLY_FAILED_PRECONDITION,
                         "%.200s: this slice's log is in etcd now: start the node with "
                         "--etcd %.200s",
                         h->config.dir, h->moved.servers);
}

bool host_note(struct host *h, bool under_way)
{
    struct fly_error error;

    if (h->standby || (h->moved.tag != 0 && h->moved.under_way == under_way &&
                       strcmp(h->moved.servers, h->config.etcd_servers) == 0)) {
        return true;
    }
    struct moved note = {.tag = h->config.tag, .under_way = under_way};
    (void)fly_copy_string(note.servers, sizeof note.servers, h->config.etcd_servers);
    const bool written = moved_write(h->config.dir, &note, &error) == FLY_OK;
    if (!written) {
        fly_log_warn("slice.stays", F_STR("error", error.text),
                     F_STR("effect", under_way ? "the slice's log will be moved later"
                                               : "the slice's log is in etcd"));
    }
    if (written || !under_way) { /* the earlier note has etcd asked first, too */
        h->moved = note;
    }
    return written;
}

bool host_take_state(struct host *h)
{
    uint8_t *data = NULL;
    size_t size = 0;
    void *view = picture_take(&h->picture, h->owner);

    if (view == NULL) {
        return false;
    }
    FLY_CHECK(picture_encode(&h->picture, view, &data, &size) == FLY_OK);
    slice_view_drop(owner_state(h->owner), view);
    h->state = (struct fly_bytes){data, size};
    return true;
}

void host_drop_state(struct host *h)
{
    free((void *)(uintptr_t)h->state.data);
    h->state = (struct fly_bytes){.size = 0};
}

void host_write_home(uv_work_t *work)
{
    struct host *h = work->data;

    h->write_error.status = FLY_OK;
    if (h->adoption.compares) {
        (void)host_keep_stored(h, &h->write_error);
    } else {
        (void)home_write(h->config.dir, h->moving_term, h->state, &h->write_error);
    }
}

bool host_came_home(struct host *h)
{
    struct fly_error error;

    if (moved_remove(h->config.dir, &error) != FLY_OK) {
        host_die(h, &error);
        return false;
    }
    h->moved = (struct moved){.tag = 0};
    h->together = h->adoption.compares ? h->adoption.was_together : h->together;
    h->adoption.compares = false;
    return true;
}

/* This blocks the loop, but only once after two stores have met. If it fails, the log is still in
 * the superseded members' data. */
void host_save(struct host *h)
{
    const uint64_t term = slice_totals(host_state(h))->term;
    struct fly_error error;

    h->rival.saves = false;
    FLY_CHECK(host_take_state(h)); /* a closed log has no picture in progress */
    const enum fly_status status = h->standby ? host_set_aside(h, term, &error)
                                              : home_write(h->config.dir, term, h->state, &error);
    host_drop_state(h);
    if (status != FLY_OK) {
        fly_log_error("slice.not_kept", F_STR("error", error.text));
    }
    if (status != FLY_OK || h->standby || !host_came_home(h)) {
        host_rival_end(h);
    }
}

enum host_way host_way(struct host *h)
{
    const bool shared = h->log.etcd != NULL;
    const bool empty = slice_totals(owner_state(h->owner))->tag == 0;
    const bool moves = h->moves;

    h->moves = false;
    if (h->standby || (!shared && !h->together)) {
        return HOST_STAYS;
    }
    if (!shared) {
        h->moves = true;
        return HOST_GOES;
    }
    if (h->adoption.compares && (empty || !host_adopts(h))) {
        return empty ? HOST_IS_BACK : HOST_GOES;
    }
    /* the move of an earlier life came to nothing, or there never was anything */
    if (empty && (!h->together || (!moves && h->moved.under_way))) {
        return HOST_IS_BACK;
    }
    if (h->together) {
        (void)host_note(h, false);
    }
    return h->together ? HOST_STAYS : HOST_GOES;
}

bool host_shares(const struct host *h)
{
    return h->moved.tag != 0 && !h->moved.under_way;
}

bool host_is_moving(const struct host *h)
{
    enum { MOVE_MS = 5000 };

    return !h->dead && h->move_began_ms != 0 && fly_clock_boot_ms() - h->move_began_ms < MOVE_MS;
}
