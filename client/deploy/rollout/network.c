#include "client/deploy/rollout/network.h"

#include <string.h>

#include "client/cli/say.h"
#include "proto/model/ports/subnet.h"
#include "proto/model/service.h"

/* It uses the network of its host, or of another service. */
static bool borrows_network(const Fly__V1__Workload *w)
{
    return (w->container != NULL && w->container->host_network) ||
           service_joins_network(w->service);
}

static bool has_own_network(const Fly__V1__AppProcess *p)
{
    return !p->host_network && !service_joins_network(p->service);
}

bool deploy_network_is_routed(const struct deploy_target *t)
{
    for (size_t i = 0; i < t->process_count; i++) {
        if (t->processes[i].program->workload.subnet != 0) {
            return true;
        }
    }
    return false;
}

/* The subnet of a process that has no live version to follow. */
static uint32_t subnet_of_app(const struct deploy_target *t)
{
    bool relayed = false;

    if (t->network != DEPLOY_NETWORK_KEEP) {
        return t->network == DEPLOY_NETWORK_ROUTED ? PRIVATE_SUBNET : 0;
    }
    if (t->live == NULL && t->current != NULL) {
        return t->previous->workload.subnet;
    }
    for (size_t i = 0; t->live != NULL && i < t->live->n_processes; i++) {
        if (t->live->processes[i]->subnet != 0) {
            return t->live->processes[i]->subnet;
        }
        relayed = relayed || has_own_network(t->live->processes[i]);
    }
    return relayed ? 0 : PRIVATE_SUBNET;
}

/* After a rollback of one service, the services of a project may differ. Each keeps its own. */
static void set_subnets(struct deploy_target *t)
{
    const uint32_t of_app = subnet_of_app(t);
    bool applies = false;

    for (size_t i = 0; i < t->process_count; i++) {
        const Fly__V1__AppProcess *live = deploy_target_live(t, t->processes[i].name);
        const bool keeps =
            t->network == DEPLOY_NETWORK_KEEP && live != NULL && has_own_network(live);
        Fly__V1__Workload *w = &t->processes[i].program->workload;
        w->subnet = borrows_network(w) ? 0 : keeps ? live->subnet : of_app;
        applies = applies || !borrows_network(w);
    }
    if (t->release_command.program != NULL) {
        t->release_command.program->workload.subnet = t->processes[0].program->workload.subnet;
    }
    if (t->network != DEPLOY_NETWORK_KEEP && !applies) {
        command_note(t->command, "--network has no effect: every service uses the host's network");
    }
}

/* A switch counts as a deploy, which a rollback undoes. Two switches cancel each other, so the next
 * deploy of unchanged files finds its own `made_of`, and restarts nothing. */
static void mark_switch(struct deploy_target *t)
{
    t->of.made_of[sizeof t->of.made_of - 1] ^= 1;
}

void deploy_network_choose(struct deploy_target *t)
{
    set_subnets(t);
    if (deploy_network_is_routed(t)) {
        mark_switch(t);
    }
}

void deploy_network_switch(struct deploy_target *t)
{
    const bool was_routed = deploy_network_is_routed(t);

    set_subnets(t);
    if (deploy_network_is_routed(t) != was_routed) {
        mark_switch(t);
    }
}
