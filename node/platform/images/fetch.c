#include "node/platform/images/fetch.h"

#include <stdlib.h>
#include <string.h>

#include "fly/v1/slice.rpc.h"
#include "node/platform/images/core/sources.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"
#include "proto/base/id.h"
#include "proto/base/list.h"
#include "proto/base/log.h"

enum { CALL_MS = 5000 };

/* Something that the agent, or another host, is asked for. */
struct errand {
    struct fly_list link;
    struct fetch *fetch;
    enum { FOR_CALLER, FOR_USER, FOR_PART } kind;
    fetch_done *done; /* not of a part */
    void *user;
    uint64_t ticket;
    uint32_t id; /* of a part: its source */
    struct agent_upload about;
};

struct fetch {
    struct fetch_config config;
    struct sources sources;
    struct fly_list errands;
    int64_t due_ms; /* of the sources */
};

struct fetch *fetch_create(const struct fetch_config *config)
{
    struct fetch *f = calloc(1, sizeof *f);

    FLY_CHECK(f != NULL);
    f->config = *config;
    f->sources.tag = config->tag;
    fly_list_init(&f->errands);
    return f;
}

static struct errand *make(struct fetch *f, int kind, const struct agent_upload *about)
{
    struct errand *e = calloc(1, sizeof *e);

    FLY_CHECK(e != NULL);
    e->fetch = f;
    e->kind = kind;
    e->about = *about;
    fly_list_append(&f->errands, &e->link);
    return e;
}

static void drop(struct errand *e)
{
    fly_list_drop(&e->link);
    free(e);
}

static void finish(struct errand *e, const struct agent_told *told)
{
    if (e->done != NULL) {
        e->done(e->user, e->ticket, told);
    }
    drop(e);
}

void fetch_destroy(struct fetch *f)
{
    struct agent_told told = {.have = 0};

    if (f == NULL) {
        return;
    }
    (void)fly_error_set(&told.error, FLY_UNAVAILABLE, "the node is stopping");
    for (struct fly_list *at = f->errands.next, *next; at != &f->errands; at = next) {
        next = at->next;
        finish(FLY_CONTAINER(at, struct errand, link), &told);
    }
    free(f);
}

/* The bytes are the agent's from here on. */
static bool ask(struct errand *e, enum agent_question question)
{
    struct fetch *f = e->fetch;
    bool asked = f->config.ask(f->config.user, question, &e->about, (uint64_t)(uintptr_t)e);

    e->about.bytes.data = NULL;
    return asked;
}

bool fetch_ask(struct fetch *f, enum agent_question question, const struct agent_upload *about,
               fetch_done *done, void *user, uint64_t ticket)
{
    struct errand *e = make(f, FOR_CALLER, about);

    e->done = done;
    e->user = user;
    e->ticket = ticket;
    if (!ask(e, question)) {
        drop(e);
        return false;
    }
    return true;
}

/* --- users --- */

bool fetch_upload(struct fetch *f, const struct agent_upload *part, fetch_done *done, void *user,
                  uint64_t ticket)
{
    struct errand *e = make(f, FOR_USER, part);
    int64_t now_ms = fly_clock_boot_ms();

    e->done = done;
    e->user = user;
    e->ticket = ticket;
    f->due_ms = 0;
    if (part->bytes.size > 0) {
        sources_take(&f->sources, &part->digest, part->size, now_ms);
    }
    if (!ask(e, AGENT_LAYER_PUT)) {
        if (part->bytes.size > 0) {
            sources_taken(&f->sources, &part->digest, 0, now_ms);
        }
        drop(e);
        return false;
    }
    return true;
}

bool fetch_soon(struct fetch *f, const struct fly_workload *digest, uint32_t by)
{
    f->due_ms = 0;
    return sources_soon(&f->sources, digest, by, fly_clock_boot_ms());
}

/* All of a layer is here. */
static void settle(struct fetch *f, const struct agent_upload *about, bool unpacks)
{
    char hex[2 * FLY_WORKLOAD_SIZE + 1];

    if (unpacks) {
        sources_unpacks(&f->sources, &about->digest, about->size, fly_clock_boot_ms());
        return;
    }
    const struct source *source = sources_done(&f->sources, &about->digest);
    if (source != NULL && source->fetched_bytes + source->sent_bytes > 0) {
        fly_hex_encode(about->digest.bytes, sizeof about->digest, hex);
        fly_log_info("layer.came", F_STR("layer", hex), F_U64("size", about->size),
                     F_U64("from_hosts", source->fetched_bytes),
                     F_U64("from_users", source->sent_bytes));
    }
}

/* So much of the part was stored behind what was there. */
static uint64_t stored_of(const struct errand *e, const struct agent_told *told)
{
    return told->error.status == FLY_OK && told->have >= e->about.offset + e->about.bytes.size
               ? e->about.bytes.size
               : 0;
}

static void take_users(struct errand *e, const struct agent_told *told)
{
    struct sources *s = &e->fetch->sources;
    const struct agent_upload *about = &e->about;
    struct agent_told answer = *told;
    int64_t now_ms = fly_clock_boot_ms();

    if (about->bytes.size > 0) {
        sources_taken(s, &about->digest, told->have, now_ms);
    }
    if (told->error.status == FLY_OK && told->have >= about->size) {
        settle(e->fetch, about, told->comes);
    } else if (told->error.status == FLY_OK && about->bytes.size == 0) {
        enum sources_word word = sources_want(s, &about->digest, about->size, told->have,
                                              (uint64_t)(uintptr_t)e, now_ms, &answer.error);
        if (word == SOURCES_LATER) {
            return;
        }
        answer.comes = word == SOURCES_ASK_AGAIN;
    }
    finish(e, &answer);
}

/* --- other hosts --- */

static void take_part(struct errand *e, const struct agent_told *told)
{
    sources_stored(&e->fetch->sources, e->id, stored_of(e, told), told->have, &told->error,
                   fly_clock_boot_ms());
    if (told->error.status == FLY_OK && told->have >= e->about.size) {
        settle(e->fetch, &e->about, told->comes);
    }
    drop(e);
}

void fetch_told(struct fetch *f, uint64_t ticket, const struct agent_told *told)
{
    struct errand *e = (struct errand *)(uintptr_t)ticket;

    f->due_ms = 0;
    if (e->kind == FOR_PART) {
        take_part(e, told);
    } else if (e->kind == FOR_USER) {
        take_users(e, told);
    } else {
        finish(e, told);
    }
}

static void lose_part(struct errand *e)
{
    static const struct fly_error fine = {.status = FLY_OK};

    sources_stored(&e->fetch->sources, e->id, 0, 0, &fine, fly_clock_boot_ms());
    drop(e);
}

static void on_part(void *user, uint64_t context, struct rpc_reply *reply)
{
    struct errand *e = user;
    uint64_t left = e->about.size - e->about.offset;
    const Fly__V1__LayerReply *r = (const Fly__V1__LayerReply *)reply->message;

    (void)context;
    e->fetch->due_ms = 0;
    if (reply->status == FLY_OK && r->size == e->about.size &&
        r->bytes.len == (left < SOURCES_PART ? left : SOURCES_PART)) {
        e->about.bytes = (struct fly_bytes){r->bytes.data, r->bytes.len};
        if (!ask(e, AGENT_LAYER_PUT)) {
            lose_part(e);
        }
    } else {
        lose_part(e);
    }
    rpc_reply_fini(reply);
}

static bool call(struct fetch *f, const struct gossip_member *to, const struct fly_workload *digest,
                 uint64_t offset, links_done *done, void *user, uint64_t context)
{
    const struct rpc_call_options options = {.timeout_ms = CALL_MS};
    Fly__V1__LayerRequest q = FLY__V1__LAYER_REQUEST__INIT;

    q.digest = (ProtobufCBinaryData){sizeof digest->bytes, (uint8_t *)(uintptr_t)digest->bytes};
    q.offset = offset;
    q.slice = f->config.tag;
    return links_call(f->config.links, &to->credential.id, &rpc_slice_layer, &q.base, &options,
                      fly_clock_boot_ms(), done, user, context) == FLY_OK;
}

static void read_part(struct fetch *f, const struct sources_step *step)
{
    const struct agent_upload about = {
        .digest = step->digest, .size = step->size, .offset = step->offset};
    const struct gossip_member *from = directory_host(f->config.directory, step->from);
    struct errand *e = make(f, FOR_PART, &about);

    e->id = step->id;
    if (from == NULL || !call(f, from, &step->digest, step->offset, on_part, e, 0)) {
        lose_part(e);
    }
}

/* Whom a question went to, and for which source. */
#define CONTEXT(id, tag) ((uint64_t)(id) << 32 | (tag))

static void on_answer(void *user, uint64_t context, struct rpc_reply *reply)
{
    struct fetch *f = user;
    enum sources_answer answer = SOURCES_UNHEARD;

    if (reply->status == FLY_OK) {
        const Fly__V1__LayerReply *r = (const Fly__V1__LayerReply *)reply->message;
        answer = r->size != 0 ? SOURCES_HAS_IT : SOURCES_HAS_SOON;
    } else if (reply->status == FLY_NOT_FOUND) {
        answer = SOURCES_HAS_NONE;
    }
    f->due_ms = 0;
    sources_heard(&f->sources, (uint32_t)(context >> 32), (uint32_t)context, answer,
                  fly_clock_boot_ms());
    rpc_reply_fini(reply);
}

/* Whether they have the byte behind its end: then they have all, and send nothing yet. */
static void ask_all(struct fetch *f, const struct sources_step *step)
{
    const struct directory *d = f->config.directory;
    uint32_t count = 0;
    uint32_t missed = 0;

    for (uint32_t i = 0; i < d->member_count && f->config.links != NULL; i++) {
        const struct gossip_member *m = &d->members[i];
        if (!m->self && m->meta.runs && m->meta.slice_count > 0 && directory_serves(m)) {
            uint64_t context = CONTEXT(step->id, m->credential.slice_tag);
            count++;
            missed += !call(f, m, &step->digest, step->size, on_answer, f, context);
        }
    }
    int64_t now_ms = fly_clock_boot_ms();
    sources_asked(&f->sources, step->id, count, now_ms);
    for (uint32_t i = 0; i < missed; i++) {
        sources_heard(&f->sources, step->id, 0, SOURCES_UNHEARD, now_ms);
    }
}

void fetch_tick(struct fetch *f, int64_t now_ms)
{
    struct sources_step step;

    if (now_ms < f->due_ms) {
        return;
    }
    while (sources_next(&f->sources, now_ms, &step, &f->due_ms)) {
        if (step.action == SOURCES_ASK) {
            ask_all(f, &step);
        } else if (step.action == SOURCES_READ) {
            read_part(f, &step);
        } else {
            finish((struct errand *)(uintptr_t)step.ticket,
                   &(struct agent_told){.have = step.have, .comes = step.comes});
        }
    }
}

int64_t fetch_deadline(const struct fetch *f)
{
    return f->due_ms;
}
