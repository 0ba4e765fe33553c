/* feature - stored credentials: the record on key holders, and the workers that check new ones. */
#include "node/auth/credentials/parts.h"

enum { LOOK_MS = 100 };

static void create(struct front *f)
{
    credentials_of(f)->f = f;
    credentials_open(credentials_of(f));
}

static void tick(struct front *f, struct owner_now now)
{
    struct credentials *c = credentials_of(f);

    if (now.boot_ms < c->due_ms && now.boot_ms < c->look_ms) {
        return;
    }
    c->look_ms = now.boot_ms + LOOK_MS; /* for revocations, if something else wakes the loop */
    c->awake = f->issues && f->open;
    c->due_ms = c->awake ? credentials_record_turn(c, now.boot_ms) : INT64_MAX;
    credentials_poll_sets(c, now.boot_ms);
    if (c->set_count > 0) {
        c->due_ms = earlier_ms(c->due_ms, now.boot_ms + DEPLOY_WORKER_POLL_MS);
    }
}

static int64_t deadline(const struct front *f)
{
    const struct credentials *c = credentials_of(f);

    return c->awake != (f->issues && f->open) ? c->look_ms : c->due_ms;
}

static void destroy(struct front *f)
{
    credentials_abandon_sets(credentials_of(f));
    credentials_close(credentials_of(f));
}

const struct feature credentials_feature = {
    .methods = FEATURE_METHODS(credential_methods, ssh_key_methods),
    .state_size = sizeof(struct credentials),
    .create = create,
    .tick = tick,
    .deadline = deadline,
    .destroy = destroy,
};
