/* tunnel_life - the bytes of one tunnel, its answers, and its end. */
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "node/cluster/peers/answer.h"
#include "node/platform/net/tunnel/tunnel_parts.h"
#include "node/platform/runtime/keeper/base/packet.h"
#include "node/platform/runtime/keeper/net/relay.h"
#include "proto/base/check.h"
#include "proto/model/cause.h"
#include "proto/model/vmid.h"

void tunnel_finish(struct tunnel *t)
{
    for (enum which which = ASKER; which < ENDS; which++) {
        end_close(&t->end[which]);
    }
    if (t->carried >= 0) {
        (void)close(t->carried);
    }
    links_stream_close(&t->there);
    t->call = NULL;
    bell_release(t->bell);
    t->all->count--;
    fly_list_drop(&t->link);
    fly_list_append(&t->all->ended, &t->link);
}

void tunnel_answer(struct tunnel *t, json_t *all, int fd)
{
    char *text = json_dumps(all, JSON_COMPACT);

    FLY_CHECK(text != NULL);
    (void)packet_send(t->end[ASKER].fd, (struct fly_bytes){(const uint8_t *)text, strlen(text)},
                      fd);
    free(text);
    json_decref(all);
}

void tunnel_confirm(struct tunnel *t, int fd)
{
    const struct tunnel_entry entry = t->entry;
    char id[VMID_TEXT_SIZE];

    t->entry.done = NULL;
    if (entry.done != NULL) {
        entry.done(entry.user, entry.context, -1, &(struct fly_error){.status = FLY_OK});
        return;
    }
    vmid_format(t->vm, id);
    tunnel_answer(t, json_pack("{s:b, s:s}", "ok", 1, "vm", id), fd);
    end_close(&t->end[ASKER]);
}

void tunnel_fail(struct tunnel *t, const struct fly_error *error)
{
    const int unread = t->carried;
    struct refusal r;

    if (t->end[SOCKET].fd >= 0) {
        relay_spoil(t->end[SOCKET].fd);
    }
    if (t->end[ASKER].fd >= 0) {
        const char *key = error->status == FLY_UNAVAILABLE ? "again" : "error";
        tunnel_answer(t, json_pack("{s:s, s:b}", key, error->text, "starting", t->starting), -1);
    }
    if (t->call != NULL) {
        refusal_set(&r, error->status, FLY__V1__REASON__REASON_NONE,
                    error->status == FLY_UNAVAILABLE, NULL, "%s", error->text);
        r.cause = t->starting ? CAUSE(STARTING) : CAUSE(UNSTATED);
        refusal_send(t->call, &r);
    }
    t->carried = t->entry.done != NULL ? -1 : t->carried;
    tunnel_finish(t);
    if (t->entry.done != NULL) {
        t->entry.done(t->entry.user, t->entry.context, unread, error);
    }
}

void tunnel_fail_with(struct tunnel *t, enum fly_status status, const char *format, ...)
{
    struct fly_error error = {.status = status};
    va_list args;

    va_start(args, format);
    (void)vsnprintf(error.text, sizeof error.text, format, args);
    va_end(args);
    tunnel_fail(t, &error);
}

/* --- bytes --- */

void tunnel_move(struct tunnel *t)
{
    switch (pump_move(t->pump)) {
    case PUMP_WAITS:
        return;
    case PUMP_MORE:
        bell_ring(t->bell);
        return;
    case PUMP_OVER:
        if (t->call != NULL) {
            rpc_call_reply(t->call, NULL);
        }
        tunnel_finish(t);
        return;
    case PUMP_BROKE:
        tunnel_fail_with(t, FLY_UNAVAILABLE, "the connection was lost");
        return;
    }
}

void tunnel_on_socket(struct end *end)
{
    struct tunnel *t = FLY_CONTAINER(end->of, struct tunnel, ends);

    t->pump->readable = true;
    tunnel_move(t);
}

void tunnel_begin(struct tunnel *t, int fd)
{
    t->pump = malloc(sizeof *t->pump);
    FLY_CHECK(t->pump != NULL);
    memset(t->pump, 0, offsetof(struct pump, chunk)); /* untouched buffers take no memory */
    end_open(&t->end[SOCKET], fd);
    t->pump->socket = &t->end[SOCKET];
    t->pump->call = t->call;
    t->pump->there = &t->there;
    t->pump->granted = t->granted;
    t->pump->readable = true;
    tunnel_move(t);
}
