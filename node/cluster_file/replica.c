#include "node/cluster_file/replica.h"

#include <stdlib.h>

#include "node/cluster_file/exchange.h"
#include "proto/base/check.h"
#include "proto/base/log.h"

enum {
    LOOK_MS = 100, /* at most so often, in turns that happen anyway */
    DISK_MS = 2,   /* between looks at a write; the pause grows while a disk fails */
    DISK_MAX_MS = 500,
};

static bool has_rows(void *user, const struct file_digest *digest)
{
    const struct file_replica *r = user;

    return file_content_find(r->copy.contents, digest) != NULL;
}

static bool is_removed(void *user, const struct file_voter *voter)
{
    const struct file_replica *r = user;

    return file_voter_is_removed(r->f, voter);
}

static void show(struct file_replica *r, bool current)
{
    const struct file_edition *decided = &r->agreement.peers[0]->votes.decided;
    const struct file_content *content = file_content_find(r->copy.contents, &decided->digest);
    const struct cluster_file now = {.version = decided->version,
                                     .rows = content != NULL ? content->rows : NULL,
                                     .count = content != NULL ? content->count : 0,
                                     .authors = content != NULL ? content->authors
                                                                : (struct row_authors){.count = 0},
                                     .current = current,
                                     .changes = r->shown.changes + 1};

    if (now.version != r->shown.version || now.rows != r->shown.rows) {
        fly_log_info("machines_file.stored", F_U64("version", now.version),
                     F_U64("machines", now.count));
        r->shown = now;
    } else if (now.current != r->shown.current) {
        r->shown = now;
    }
}

struct file_replica *file_replica_create(struct front *f)
{
    const struct identity *identity = f->config.identity;
    struct file_replica *r = calloc(1, sizeof *r);
    struct file_contact *self = calloc(1, sizeof *self);

    FLY_CHECK(r != NULL && self != NULL);
    self->peer.id = identity->credential.id;
    self->peer.slice = f->config.tag;
    self->peer.answers = self->peer.fresh = true;
    r->f = f;
    r->agreement = (struct agreement){.peers = {&self->peer},
                                      .peer_count = 1,
                                      .has_rows = has_rows,
                                      .is_removed = is_removed,
                                      .user = r};
    fly_rng_seed(&r->agreement.rng, fly_rng_next(&f->rng));
    file_copy_open(&r->copy, &identity->folder, identity->generation, &self->peer.votes);
    show(r, false);
    file_replica_wake(r);
    return r;
}

void file_replica_destroy(struct file_replica *r)
{
    for (uint32_t i = 0; i < r->agreement.peer_count; i++) {
        free(r->agreement.peers[i]);
    }
    file_copy_close(&r->copy);
    free(r->fetch.received.data);
    free(r);
}

uint64_t file_replica_confirm(struct file_replica *r)
{
    file_exchange_look(r);
    file_exchange_hurry(r, false);
    file_replica_wake(r);
    return r->polls;
}

enum file_standing file_replica_standing(struct file_replica *r, uint64_t confirmation)
{
    for (uint32_t i = 1; i < r->agreement.peer_count; i++) {
        struct file_contact *c = file_contact_at(r, i);
        c->peer.fresh = c->answered > confirmation;
    }
    return agreement_standing(&r->agreement);
}

static void step(struct file_replica *r, int64_t now_ms)
{
    struct agreement *a = &r->agreement;
    const uint64_t view = a->peers[0]->view;

    file_copy_prune(&r->copy, a);
    r->writing = agreement_step(a, now_ms, &r->next);
    if (r->writing) {
        r->write_ms = now_ms;
        file_copy_write(&r->copy, &r->next);
    }
    /* Views matter only for the first edition. */
    if (a->peers[0]->view != view && a->peers[0]->votes.decided.serial == 0) {
        file_exchange_hurry(r, true);
    }
}

void file_replica_tick(struct file_replica *r, int64_t now_ms)
{
    struct agreement *a = &r->agreement;

    if (now_ms >= r->look_ms) {
        r->look_ms = now_ms + LOOK_MS;
        file_exchange_look(r);
    }
    if (now_ms < r->due_ms) {
        return;
    }
    if (r->writing && file_copy_is_durable(&r->copy)) {
        r->writing = false;
        r->changed = true;
        a->peers[0]->votes = r->next;
        show(r, r->shown.current); /* before the step frees the previous rows */
        file_exchange_hurry(r, true);
    }
    if (r->changed || (a->ballot_due_ms != 0 && now_ms >= a->ballot_due_ms)) {
        r->changed = false;
        if (!r->writing) {
            step(r, now_ms);
        }
        show(r, file_replica_standing(r, r->confirmation) == FILE_CURRENT);
    }
    r->due_ms = file_exchange_turn(r, now_ms);
    if (r->changed) {
        r->due_ms = 0;
    } else if (r->writing) {
        const int64_t pause_ms = earlier_ms(DISK_MS + (now_ms - r->write_ms) / 8, DISK_MAX_MS);
        r->due_ms = earlier_ms(r->due_ms, now_ms + pause_ms);
    } else if (a->ballot_due_ms != 0) {
        r->due_ms = earlier_ms(r->due_ms, a->ballot_due_ms);
    }
}
