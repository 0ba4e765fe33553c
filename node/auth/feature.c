/* feature - sign-in, the token registry, and the end of the calls that a token has opened. */
#include "node/auth/auth.h"
#include "node/auth/feature_state.h"
#include "node/auth/key_holder.h"
#include "node/auth/shared_gate.h"
#include "node/server/handler.h"
#include "node/server/open_calls.h"

extern const struct front_method sign_in_code_methods[], sign_in_methods[], token_methods[],
    revocation_methods[], hello_methods[];

static void create(struct front *f)
{
    fly_list_init(&auth_state(f)->key_searches);
    f->config.gate.book = front_tokens_create(f);
    gate_init(&f->gate, &f->config.gate);
    front_issuer_load(f);
    shared_gate_follow(f->config.shared_gate, &f->gate);
}

static void tick(struct front *f, struct owner_now now)
{
    front_tokens_turn(f, now);
    shared_gate_follow(f->config.shared_gate, &f->gate);
    open_calls_turn(f, now);
    key_holder_turn(f, now.boot_ms);
}

static int64_t deadline(const struct front *f)
{
    return earlier_ms(earlier_ms(front_tokens_deadline(f), key_holder_deadline(f)),
                      open_calls_deadline(f->open_calls));
}

static void destroy(struct front *f)
{
    front_tokens_destroy(f);
    key_holder_destroy(f);
}

const struct feature auth_feature = {
    .methods = FEATURE_METHODS(sign_in_code_methods, sign_in_methods, token_methods,
                               revocation_methods, hello_methods),
    .state_size = sizeof(struct auth_state),
    .create = create,
    .tick = tick,
    .deadline = deadline,
    .idle = front_tokens_idle,
    .abandon = front_tokens_abandon,
    .destroy = destroy,
};
