/* network - reports the changes that give an app's name another address, with their consequence. */
#include <string.h>

#include "proto/model/ports/subnet.h"
#include "proto/model/summary/parts.h"

/* Bits, so that an app has the union of its processes' values. */
enum network { NETWORK_NONE = 0, NETWORK_RELAYED = 1, NETWORK_ROUTED = 2, NETWORK_MIXED = 3 };

static enum network network_of(const struct summary_process *p)
{
    if (p == NULL) {
        return NETWORK_NONE;
    }
    const Fly__V1__Workload *w = p->workload;
    if (w != NULL ? w->container != NULL && w->container->host_network : p->record->host_network) {
        return NETWORK_NONE;
    }
    return (w != NULL ? w->subnet : p->record->subnet) != 0 ? NETWORK_ROUTED : NETWORK_RELAYED;
}

static enum network network_of_app(const struct summary_app *app)
{
    unsigned all = NETWORK_NONE;

    for (size_t i = 0; i < app->count; i++) {
        all |= network_of(&app->processes[i]);
    }
    return (enum network)all;
}

static bool is_service(const struct summary_process *p)
{
    return (p->workload != NULL ? p->workload->service : p->record->service) != NULL;
}

/* The app's name has the address of its main process. */
static void compare_main(const struct comparison *c)
{
    const struct summary_process *was = c->before->count > 0 ? &c->before->processes[0] : NULL;
    const struct summary_process *is = c->after->count > 0 ? &c->after->processes[0] : NULL;

    if (was != NULL && is != NULL && network_of(was) == NETWORK_ROUTED &&
        network_of(is) == NETWORK_ROUTED && !is_service(was) && strcmp(was->name, is->name) != 0) {
        summary_report(c, SUMMARY_ENTRY(SUMMARY_CHANGED, "setting", "private_address"),
                       "the app's name gets another private address, because %s becomes the main "
                       "process: other running apps that have cached the address must restart",
                       is->name);
    }
}

static void compare(const struct comparison *c, enum network was, enum network is)
{
    const struct summary_process *first = &c->after->processes[0];
    const char *subject = c->service[0] != '\0' ? c->service : "the app";
    struct summary_entry entry = SUMMARY_ENTRY(SUMMARY_CHANGED, "setting", "network");

    if (was == is || was == NETWORK_NONE || is == NETWORK_NONE) {
        return;
    }
    entry.from = was == NETWORK_ROUTED ? "routed" : "relayed";
    entry.to = is == NETWORK_ROUTED ? "routed" : "relayed";
    if (is == NETWORK_RELAYED) {
        summary_report(c, entry,
                       "%s switches to the relayed network: other running apps that have cached "
                       "its address must restart",
                       subject);
        return;
    }
    summary_report(c, entry,
                   "%s switches to the routed network: callers appear with their own addresses "
                   "in " PRIVATE_SUBNET_TEXT " instead of 10.0.3.2%s",
                   subject, is_service(first) ? ", and a service's localhost becomes private" : "");
}

void summary_compare_network(const struct comparison *c)
{
    const enum network was = network_of_app(c->before);
    const enum network is = network_of_app(c->after);
    struct comparison one = *c;

    compare_main(c);
    if (was != NETWORK_MIXED && is != NETWORK_MIXED) {
        compare(c, was, is);
        return;
    }
    for (size_t i = 0; i < c->after->count; i++) {
        const struct summary_process *p = &c->after->processes[i];
        one.service = p->name;
        compare(&one, network_of(summary_find(c->before, p->name)), network_of(p));
    }
}
