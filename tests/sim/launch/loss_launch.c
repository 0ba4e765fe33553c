/* loss_launch - the owners and the launches of the scenario `--loss`, and the checks of keys. */
#include <stdlib.h>

#include "proto/base/check.h"
#include "tests/sim/launch/loss.h"

#define GB UINT64_C(1000000000)

static struct owner_now now_of(const struct loss_world *x)
{
    return (struct owner_now){.boot_ms = x->w->now_ms, .wall_ms = x->w->now_ms + SIM_WALL_MS};
}

/* The other scenario breaks the logs. Here they are perfect. */
static void commit(const struct loss_world *x, struct owner *owner)
{
    static uint8_t batch[SLICE_BATCH_BYTES_MAX];
    struct fly_error error;
    size_t size = 0;

    while ((size = owner_next_batch(owner, now_of(x), batch, sizeof batch)) > 0) {
        FLY_CHECK(owner_apply(owner, batch, size, &error) == FLY_OK);
    }
}

static void call_owner(const struct loss_world *x, struct owner *owner,
                       const struct owner_call *call, struct owner_answer *answer)
{
    owner_tick(owner, now_of(x));
    owner_call(owner, call, now_of(x));
    commit(x, owner);
    FLY_CHECK(owner_next_answer(owner, answer));
}

void loss_make_owner(struct loss_world *x, struct loss_node *n)
{
    const struct owner_config config = {.slice = {.machines_max = 1, .records_max = 32},
                                        .tag = n->tag,
                                        .root_tag = x->nodes[0].tag,
                                        .flights_max = 64,
                                        .earmark_life_ms = SLICE_EARMARK_LIFE_MS,
                                        .events_max = 4,
                                        .events_bytes_max = 2048,
                                        .boot = n->tag};
    const struct owner_call add = {.kind = OWNER_MACHINE,
                                   .machine_change = OWNER_MACHINE_ADD,
                                   .name = "m",
                                   .region = "SIN",
                                   .cores = 128,
                                   .memory_bytes = 128 * GB};
    struct owner_answer answer;

    n->owner = owner_init(calloc(1, owner_size(&config)), &config);
    owner_lead(n->owner, 1, n->tag, now_of(x));
    commit(x, n->owner);
    call_owner(x, n->owner, &add, &answer);
    FLY_CHECK(answer.code == OWNER_DONE_OK);
}

static void check_one_home(struct loss_world *x, struct loss_node *home, uint32_t key)
{
    home->decided[key] = true;
    for (const struct loss_node *n = x->nodes; n < x->nodes + x->node_count; n++) {
        if (n != home && n->decided[key] && !n->is_lost && !home->is_lost) {
            sim_fail(x->w, "key %u has two homes: %06x and %06x", key, n->tag, home->tag);
        }
    }
}

/* A key may launch again under a successor, but every answer of that successor names one VM. */
static void check_one_vm(struct loss_world *x, const struct loss_node *edge)
{
    struct loss_node *home = loss_node_of(x, edge->launch.home);
    const uint64_t vm = edge->launch.result.vm_id;
    uint64_t *told = &home->told[edge->key];

    sim_trace(x->w, "key %u at %06x has VM %llx", edge->key, home->tag, (unsigned long long)vm);
    if (*told != 0 && *told != vm && !home->is_lost && !x->raced[edge->key]) {
        sim_fail(x->w, "key %u has two VMs under its home %06x", edge->key, home->tag);
    }
    *told = vm;
}

static void advance(struct loss_world *x, struct loss_node *n)
{
    struct launch_call out;

    while (launch_next_call(&n->launch, &out)) {
        if (successor_is_lost(&n->successor, out.to)) { /* as the router answers */
            const struct owner_answer lost = {
                .cookie = out.call.cookie,
                .kind = out.call.kind,
                .code = out.call.kind == OWNER_EARMARK ? OWNER_ELSEWHERE : OWNER_KEY_EXPIRED};
            launch_receive(&n->launch, &lost, x->w->now_ms);
            continue;
        }
        loss_send(x, &(struct loss_message){.kind = LOSS_CALL,
                                            .from = n,
                                            .to = loss_node_of(x, out.to),
                                            .key = n->key,
                                            .home = loss_node_of(x, n->launch.home),
                                            .call = out.call});
    }
    n->launches = n->launch.result.end == LAUNCH_RUNNING;
    if (n->launch.result.end == LAUNCH_OK) {
        check_one_vm(x, n);
    }
}

void loss_launch(struct loss_world *x, struct loss_node *n, uint32_t key)
{
    const uint32_t home = successor_home(&n->successor);
    const uint32_t drawn = x->nodes[sim_below(x->w, x->node_count)].tag;
    const char text[] = {(char)('a' + key), '\0'};

    if (n->launches || home == 0) {
        return;
    }
    struct launch_spec spec = {
        .spreads = true,
        .describes = true,
        .subject = "ada",
        .asked = "SIN",
        .regions = {{.code = "SIN", .candidates = {drawn}, .candidate_count = drawn != 0}},
        .region_count = 1,
        .cores = 1,
        .memory_bytes = GB,
        .root_tag = home,
        .has_successor = home != n->successor.first,
        .deadline_ms = x->w->now_ms + 3000};
    FLY_CHECK(key_from_text(text, &spec.key));
    n->key = key;
    x->next_cookie += LAUNCH_TRIES_MAX + 8;
    launch_init(&n->launch, &spec, x->next_cookie, fly_rng_next(&x->w->rng), x->w->now_ms);
    advance(x, n);
}

void loss_launch_tick(struct loss_world *x, struct loss_node *n)
{
    if (n->launches) {
        launch_tick(&n->launch, x->w->now_ms);
        advance(x, n);
    }
}

void loss_launch_receive(struct loss_world *x, const struct loss_message *m)
{
    struct loss_node *n = m->to;
    struct loss_message reply = {.kind = LOSS_ANSWER, .from = n, .to = m->from};

    if (m->kind == LOSS_ANSWER && n->launches) {
        launch_receive(&n->launch, &m->answer, x->w->now_ms);
        advance(x, n);
    }
    const struct successor *known = &(n->stand_in != NULL ? n->stand_in : n)->successor;
    if (m->kind == LOSS_ANSWER || successor_is_lost(known, n->tag)) {
        return;
    }
    owner_set_key_home(n->owner, successor_home(known));
    call_owner(x, n->owner, &m->call, &reply.answer);
    x->raced[m->key] |= m->call.kind == OWNER_COMMIT && m->home->is_lost;
    if (reply.answer.code == OWNER_KEY_INVALID && !n->is_lost) {
        sim_fail(x->w, "key %u has two homes: an edge asks %06x, which disagrees", m->key, n->tag);
    }
    if (m->call.kind == OWNER_OPEN && reply.answer.code != OWNER_REFUSED) {
        check_one_home(x, n, m->key);
    }
    loss_send(x, &reply);
}
