#include "node/platform/apps/core/ports_claim.h"

#include <string.h>

#include "proto/base/fnv.h"

enum { LOW_FIRST = 30000, LOW_COUNT = 2768, HIGH_FIRST = 61000 };

#define INVALID(refusal, ...)                                                                      \
    app_refuse(refusal, FLY_INVALID_ARGUMENT, FLY__V1__REASON__REASON_INVALID_SPEC, NULL,          \
               __VA_ARGS__)
#define TAKEN(refusal, ...)                                                                        \
    (app_refuse(                                                                                   \
         refusal, FLY_ALREADY_EXISTS, FLY__V1__REASON__REASON_NAME_TAKEN,                          \
         "publish another port, as in --publish OTHER:PORT, or under ports in a Compose file",     \
         __VA_ARGS__),                                                                             \
     advise_other_port(refusal))

/* Returns false. */
static bool advise_other_port(struct app_refusal *refusal)
{
    refusal->advice = (struct setting_advice){"publish another port with", "publish", "OTHER:PORT"};
    return false;
}

/* One bit for each port and protocol. */
struct port_set {
    uint8_t bits[2][(UINT16_MAX + 1) / 8];
};

static void set_add(struct port_set *set, uint32_t port, bool udp)
{
    set->bits[udp][(uint16_t)port / 8] |= (uint8_t)(1U << port % 8);
}

static bool set_has(const struct port_set *set, uint32_t port, bool udp)
{
    return (set->bits[udp][(uint16_t)port / 8] & 1U << port % 8) != 0;
}

static void set_add_release(struct port_set *set, const Fly__V1__AppRelease *release)
{
    for (size_t i = 0; release != NULL && i < release->n_processes; i++) {
        const Fly__V1__AppProcess *p = release->processes[i];
        for (size_t k = 0; k < p->n_publish; k++) {
            set_add(set, p->publish[k]->port, p->publish[k]->udp);
        }
    }
}

static int order(const Fly__V1__App *a, const Fly__V1__App *b)
{
    const int names = strcmp(a->name, b->name);

    return names != 0 ? names : strcmp(a->owner, b->owner);
}

static void set_add_others(struct port_set *set, const struct ports_view *v,
                           const Fly__V1__App *app)
{
    struct app_claim claims[APP_CLAIMS_MAX];

    for (size_t i = 0; i < v->app_count; i++) {
        const size_t count = order(v->apps[i], app) != 0 ? app_claims(v->apps[i], claims) : 0;
        for (size_t k = 0; k < count; k++) {
            set_add(set, claims[k].port, claims[k].udp);
        }
    }
}

/* Another app that claims the port; NULL: there is none. Of several, it is the one that sorts
 * first. */
static const Fly__V1__App *find_holder(const struct ports_view *v, const Fly__V1__App *app,
                                       uint32_t port, bool udp)
{
    struct app_claim claims[APP_CLAIMS_MAX];
    const Fly__V1__App *holder = NULL;

    for (size_t i = 0; i < v->app_count; i++) {
        const Fly__V1__App *other = v->apps[i];
        const size_t count = order(other, app) != 0 ? app_claims(other, claims) : 0;
        for (size_t k = 0; k < count; k++) {
            if (claims[k].port == port && claims[k].udp == udp &&
                (holder == NULL || order(other, holder) < 0)) {
                holder = other;
            }
        }
    }
    return holder;
}

/* --- stable ports --- */

/* The first port of the app's search order that is not in the set; 0: there is none. A destroyed
 * app prefers the port that it had. */
static uint32_t first_free(const struct ports_view *v, const Fly__V1__App *app,
                           const struct port_set *taken)
{
    const uint32_t hash = fly_fnv32_text(
        fly_fnv32_text(fly_fnv32_text(FLY_FNV32_BASIS, v->cluster), app->owner), app->name);

    if (app->port != 0 && !set_has(taken, app->port, false)) {
        return app->port;
    }
    for (uint32_t i = 0; i < APP_STABLE_PORTS; i++) {
        const uint32_t port = i < LOW_COUNT ? LOW_FIRST + (hash % LOW_COUNT + i) % LOW_COUNT
                                            : HIGH_FIRST + i - LOW_COUNT;
        if (!set_has(taken, port, false)) {
            return port;
        }
    }
    return 0;
}

void ports_assign(const struct ports_view *v, Fly__V1__App *app)
{
    struct port_set taken = {0};

    if (!app_is_public(app)) {
        app->port = app->current != NULL ? app->port : 0; /* drops a destroyed app's port */
        return;
    }
    if (app->port != 0 && app->current != NULL) {
        const Fly__V1__App *holder = find_holder(v, app, app->port, false);
        if (holder == NULL || order(app, holder) < 0) {
            return;
        }
    }
    set_add_others(&taken, v, app);
    set_add_release(&taken, app->current);
    set_add_release(&taken, app_target(app));
    for (size_t i = 0; i < v->conflict_count; i++) {
        set_add(&taken, v->conflicts[i]->port, v->conflicts[i]->udp);
    }
    app->port = first_free(v, app, &taken);
}

/* --- published ports --- */

size_t ports_to_probe(const struct ports_view *v, const Fly__V1__App *app,
                      const Fly__V1__AppRelease *release,
                      Fly__V1__PublishedPort out[static APP_PROBES_MAX])
{
    const bool needs_port =
        app_release_is_public(release) && (app->port == 0 || !app_has_release(app));
    struct port_set known = {0};
    size_t count = 0;

    set_add_others(&known, v, app);
    set_add_release(&known, app->current);
    for (size_t i = 0; i < release->n_processes; i++) {
        const Fly__V1__AppProcess *p = release->processes[i];
        for (size_t k = 0; k < p->n_publish && count < PUBLISHED_MAX; k++) {
            const Fly__V1__PublishedPort *port = p->publish[k];
            if (published_valid(port) && !set_has(&known, port->port, port->udp)) {
                fly__v1__published_port__init(&out[count]);
                out[count].port = port->port;
                out[count++].udp = port->udp;
                set_add(&known, port->port, port->udp);
            }
        }
    }
    for (size_t i = 0; needs_port && i < APP_STABLE_PROBES; i++) {
        fly__v1__published_port__init(&out[count]);
        out[count].port = first_free(v, app, &known);
        set_add(&known, out[count].port, false);
        count += out[count].port != 0;
    }
    return count;
}

static bool check_new(const struct ports_view *v, const Fly__V1__App *app,
                      const Fly__V1__PublishedPort *port, struct app_refusal *refusal)
{
    const char *protocol = published_protocol(port->udp);
    const Fly__V1__App *holder = find_holder(v, app, port->port, port->udp);

    if (app->current != NULL && app->port == port->port && !port->udp) {
        holder = app;
    }
    if (holder != NULL) {
        return TAKEN(refusal, "cannot publish port %u/%s: it %s the app %s of the user %s",
                     port->port, protocol,
                     holder->port == port->port && !port->udp ? "is the stable port of"
                                                              : "is published by",
                     holder->name, holder->owner);
    }
    for (size_t i = 0; i < v->conflict_count; i++) {
        const Fly__V1__PortConflict *conflict = v->conflicts[i];
        if (conflict->port == port->port && (conflict->udp != 0) == (port->udp != 0)) {
            return TAKEN(refusal, "cannot publish port %u/%s: %.200s", port->port, protocol,
                         conflict->cause);
        }
    }
    return true;
}

bool ports_check(const struct ports_view *v, const Fly__V1__App *app, struct app_refusal *refusal)
{
    const Fly__V1__AppRelease *release = app_target(app);
    struct port_set held = {0};
    struct port_set seen = {0};
    size_t count = 0;

    set_add_release(&held, app->current);
    for (size_t i = 0; i < release->n_processes; i++) {
        const Fly__V1__AppProcess *p = release->processes[i];
        count += p->n_publish;
        if (count > PUBLISHED_MAX) {
            return INVALID(refusal, "an app is limited to %d published ports", PUBLISHED_MAX);
        }
        for (size_t k = 0; k < p->n_publish; k++) {
            const Fly__V1__PublishedPort *port = p->publish[k];
            if (p->unpublished && !port->loopback) {
                return INVALID(refusal, "process %s is private, so it cannot publish ports",
                               p->name);
            }
            if (!published_valid(port)) {
                return INVALID(refusal, "published ports must be from 1 to 65535");
            }
            if (set_has(&seen, port->port, port->udp)) {
                return INVALID(refusal, "port %u/%s is published twice", port->port,
                               published_protocol(port->udp));
            }
            set_add(&seen, port->port, port->udp);
            if (!set_has(&held, port->port, port->udp) && !check_new(v, app, port, refusal)) {
                return false;
            }
        }
    }
    return true;
}
