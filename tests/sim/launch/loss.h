/*
 * loss - the scenario `--loss`: launches with text keys, while admins forget the keys' home.
 *
 * The other scenario's checks assume that a key keeps its home, so this one has a smaller world of
 * its own, with the same owners and launch machines. Each node learns of slices, losses and
 * successors at its own time. A forgotten peer may keep running until it hears of its loss.
 * Admins also remove dead peers, whose retired slices another peer then serves.
 */
#ifndef FLY_TESTS_SIM_LAUNCH_LOSS_H
#define FLY_TESTS_SIM_LAUNCH_LOSS_H

#include "node/cluster/core/catalog/successor.h"
#include "tests/sim/launch/sim.h"

enum { LOSS_NODES_MAX = 9, LOSS_KEYS = 6, LOSS_MESSAGES_MAX = 48 };

struct loss_node {
    uint32_t tag; /* 0: only an edge */
    bool is_down;
    bool is_lost;               /* some admin has said so */
    struct loss_node *stand_in; /* leads the slice, which is retired; the node never returns */
    struct seen *seen;
    struct successor successor;
    struct owner *owner;
    bool launches;
    uint32_t key;
    struct launch launch;
    uint64_t told[LOSS_KEYS]; /* the VM that users were told while this slice was the home */
    bool decided[LOSS_KEYS];  /* this slice has acted as the key's home */
};

enum loss_kind { LOSS_ASK, LOSS_VOTE, LOSS_CALL, LOSS_ANSWER };

struct loss_message {
    enum loss_kind kind;
    struct loss_node *from;
    struct loss_node *to;
    uint32_t vote;
    uint32_t slice_count;
    struct successor_slice slices[LOSS_NODES_MAX];
    uint32_t key;
    const struct loss_node *home; /* of the launch that calls */
    struct owner_call call;
    struct owner_answer answer;
};

struct loss_world {
    struct sim_world *w; /* for chance, time and the trace */
    struct loss_node nodes[LOSS_NODES_MAX];
    uint32_t node_count;
    uint32_t founders; /* the peers that know each other from the start */
    struct loss_message messages[LOSS_MESSAGES_MAX];
    uint32_t message_count;
    uint64_t next_cookie;
    bool raced[LOSS_KEYS]; /* a launch of a lost home has committed after the loss */
};

/* loss.c */
void loss_run(struct sim_world *w, uint64_t steps);
/* Whether the seeds so far have met every situation that the scenario is for. */
bool loss_covered(void);
void loss_send(struct loss_world *x, const struct loss_message *m);
struct loss_node *loss_node_of(struct loss_world *x, uint32_t tag);

/* loss_launch.c */
void loss_make_owner(struct loss_world *x, struct loss_node *n);
void loss_launch(struct loss_world *x, struct loss_node *n, uint32_t key);
void loss_launch_tick(struct loss_world *x, struct loss_node *n);
void loss_launch_receive(struct loss_world *x, const struct loss_message *m);

#endif
