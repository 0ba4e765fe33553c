#include "node/notices/follow.h"

#include <stdlib.h>
#include <string.h>

#include "fly/v1/slice.rpc.h"
#include "node/cluster/peers/slice_wire.h"
#include "node/server/forward.h"
#include "proto/base/check.h"
#include "proto/model/booking.h"

enum { PAGE_MS = 5000, RETRY_MS = 3000 };

static void watch_vm(struct notice_book *book, const struct vm *vm)
{
    struct noticed of = {.vm = vm->id,
                         .started_ms = vm->created_ms,
                         .ends_ms = vm->held ? vm->limit_ms : vm->ends_ms,
                         .held = vm->held,
                         .maintenance = vm->maintenance};

    (void)fly_copy_string(of.owner, sizeof of.owner, vm->subject);
    (void)fly_copy_string(of.name, sizeof of.name, vm->name);
    (void)fly_copy_string(of.machine, sizeof of.machine, vm->machine);
    if (vm->state == VM_BOOKED && !vm->missed) {
        of.booked_ms = booking_ms(vm->starts_s);
        notice_book_watch_booking(book, &of, vm->seq);
    } else if (vm->state != VM_BOOKED && vm->reserved && vm->revoked_by[0] == '\0') {
        notice_book_watch(book, &of);
    }
}

static void list_here(struct notice_book *book, struct owner *owner)
{
    const struct vm_query reserved = {.reserved = true, .with_booked = true};
    struct found_vm *found = NULL;
    const size_t count = front_find_vms(owner_state(owner), &reserved, SIZE_MAX, &found);
    struct vm vm;

    for (size_t i = 0; i < count; i++) {
        FLY_CHECK(owner_vm_at(owner, found[i].slot, &vm));
        watch_vm(book, &vm);
    }
    free(found);
}

static bool ask(struct notice_follower *follower, uint32_t index, uint64_t after, links_done *done)
{
    struct front *f = follower->front;
    Fly__V1__SliceListRequest request = FLY__V1__SLICE_LIST_REQUEST__INIT;

    request.slice = streams_at(f->config.streams, index)->tag;
    request.after = after;
    request.reserved = true;
    request.with_booked = true;
    const struct remote_call remote = {.to = directory_leader(f->config.directory, request.slice),
                                       .method = &rpc_slice_list,
                                       .request = &request.base,
                                       .timeout_ms = PAGE_MS};
    return !f->stopping && front_send(f, &remote, done, follower, index);
}

static void on_page(void *user, uint64_t index, struct rpc_reply *reply)
{
    struct notice_follower *follower = user;
    struct followed_slice *s = &follower->slices[index];
    const Fly__V1__SliceListReply *page = (const Fly__V1__SliceListReply *)reply->message;
    const bool is_good = reply->status == FLY_OK;
    struct fly_error error;
    struct vm vm;

    for (size_t i = 0; is_good && i < page->n_vms; i++) {
        if (vm_read(page->vms[i], &vm, &error) == FLY_OK) {
            watch_vm(&follower->book, &vm);
        }
    }
    s->is_listed = is_good && page->next == 0;
    s->is_asking =
        is_good && page->next != 0 && ask(follower, (uint32_t)index, page->next, on_page);
    s->next = s->first; /* a page may be older than the events that were read before it */
    rpc_reply_fini(reply);
}

static void list(struct notice_follower *follower, uint32_t index, uint32_t tag, int64_t now_ms)
{
    struct followed_slice *s = &follower->slices[index];
    struct owner *owner = router_owner(follower->front->config.router, tag);

    s->retry_ms = now_ms + RETRY_MS;
    if (owner != NULL) {
        list_here(&follower->book, owner);
        s->is_listed = true;
    } else {
        s->is_asking = ask(follower, index, 0, on_page);
    }
}

static void follow_slice(struct notice_follower *follower, uint32_t index, int64_t now_ms)
{
    const struct stream *st = streams_at(follower->front->config.streams, index);
    struct followed_slice *s = &follower->slices[index];
    uint64_t first = 0;
    uint64_t last = 0;
    struct event event;

    if (s->is_asking || (st->forgotten && s->is_dropped)) {
        return;
    }
    stream_range(st, &first, &last);
    if (st->forgotten || s->resets != st->resets || s->next < first) {
        notice_book_drop_slice(&follower->book, st->tag);
        *s = (struct followed_slice){
            .resets = st->resets, .first = first, .next = first, .is_dropped = st->forgotten};
    }
    if (st->forgotten) {
        return;
    }
    if (!s->is_listed && now_ms >= s->retry_ms) {
        list(follower, index, st->tag, now_ms);
    }
    if (!s->is_listed && !s->is_asking) {
        follower->retry_ms =
            follower->retry_ms != 0 ? earlier_ms(follower->retry_ms, s->retry_ms) : s->retry_ms;
    }
    if (s->is_asking) {
        return;
    }
    /* The stream fetches earlier events after its start. */
    s->next = first < s->first ? first : s->next;
    s->first = first;
    for (; s->next <= last; s->next++) {
        if (stream_event(st, s->next, &event)) {
            notice_book_take_event(&follower->book, &event);
        }
    }
}

void notices_follow(struct notice_follower *follower, struct owner_now now)
{
    follower->retry_ms = 0;
    for (uint32_t i = 0; i < streams_count(follower->front->config.streams); i++) {
        follow_slice(follower, i, now.boot_ms);
    }
    notice_book_pass_time(&follower->book, front_wall_ms(follower->front, now));
}
