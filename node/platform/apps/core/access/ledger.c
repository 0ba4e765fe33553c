#include "node/platform/apps/core/access/ledger.h"

#include <stdio.h>
#include <string.h>

/* One pass over the draft's list. */
struct update {
    struct app_draft *d;
    const struct app_view *v;
    enum deploy_origin origin;
    const Fly__V1__AppEntrances *saved; /* in the backup that is restored; may be NULL */
    const char *by;
    bool by_collaborator;
    bool present[APP_ENTRANCES_MAX];
};

static char *text(const char *from)
{
    return (char *)(uintptr_t)from;
}

static void make_writable(struct app_draft *d)
{
    const Fly__V1__AppEntrances *old = d->app.entrances;
    struct draft_entrances *own = &d->entrances;

    if (old == &own->pb) {
        return;
    }
    own->pb = old != NULL ? *old : (Fly__V1__AppEntrances)FLY__V1__APP_ENTRANCES__INIT;
    own->pb.list = own->pointers;
    own->port_count = 0;
    for (size_t i = 0; old != NULL && i < old->n_list; i++) {
        own->list[i] = *old->list[i];
        own->pointers[i] = &own->list[i];
    }
    d->app.entrances = &own->pb;
    d->changed = d->changed || old == NULL;
}

/* An earlier release keeps the owner that its link had. If that is not recorded, and the app's
 * owner has ever had an app of the name, the link may have meant that app. */
static const char *choose_link_owner(const struct update *u, const Fly__V1__AppEntrance *link)
{
    const Fly__V1__AppEntrance *saved = entrances_find(u->saved, ENTRANCE_KIND(LINK), link->name);
    const bool is_earlier = u->origin != ORIGIN_NEW;
    const char *owner = u->d->app.owner;

    if (saved != NULL) {
        return saved->owner;
    }
    if (is_earlier && link->owner[0] != '\0') {
        return link->owner;
    }
    if (u->v->name_use == NULL) {
        return owner;
    }
    const struct name_use use = u->v->name_use(u->v->user, owner, link->name);
    return use.other == NULL || (is_earlier && use.was_own) ? owner : use.other;
}

/* NULL: the list is full. */
static Fly__V1__AppEntrance *append(struct draft_entrances *own, Fly__V1__AppEntranceKind kind,
                                    const char *name)
{
    const bool is_port = kind == ENTRANCE_KIND(PORT) || kind == ENTRANCE_KIND(LOOPBACK_PORT);

    if (own->pb.n_list == APP_ENTRANCES_MAX || (is_port && own->port_count == DRAFT_PORTS_MAX)) {
        return NULL;
    }
    Fly__V1__AppEntrance *entry = &own->list[own->pb.n_list];
    own->pointers[own->pb.n_list++] = entry;
    *entry = (Fly__V1__AppEntrance)FLY__V1__APP_ENTRANCE__INIT;
    entry->kind = kind;
    entry->name = text(name);
    if (is_port) { /* only a port's name is not part of a release */
        entry->name = own->ports[own->port_count++];
        (void)snprintf(entry->name, APP_PORT_NAME_SIZE, "%s", name);
    }
    return entry;
}

static void sign(const struct update *u, Fly__V1__AppEntrance *entry)
{
    const Fly__V1__AppEntrance *saved = entrances_find(u->saved, entry->kind, entry->name);

    entry->owner = text(entry->kind == ENTRANCE_KIND(LINK) ? choose_link_owner(u, entry) : "");
    entry->removed = false;
    entry->by = saved != NULL ? saved->by : text(u->by);
    entry->by_collaborator = saved != NULL ? saved->by_collaborator : u->by_collaborator;
    entry->time_ms = saved != NULL ? saved->time_ms : u->by[0] != '\0' ? u->v->wall_ms : 0;
    u->d->changed = true;
}

static bool note_present(void *user, Fly__V1__AppEntranceKind kind, const char *name)
{
    struct update *u = user;
    struct draft_entrances *own = &u->d->entrances;
    const Fly__V1__AppEntrance *known = entrances_find(&own->pb, kind, name);
    Fly__V1__AppEntrance *entry =
        known != NULL ? &own->list[known - own->list] : append(own, kind, name);

    if (entry == NULL) {
        return true; /* a link without an entry leads only to the owner's apps */
    }
    if (known == NULL || known->removed) {
        sign(u, entry);
    }
    u->present[entry - own->list] = true;
    return true;
}

static void drop_absent(const struct update *u)
{
    struct draft_entrances *own = &u->d->entrances;
    size_t removed_links = 0;
    size_t kept = 0;

    for (size_t i = 0; i < own->pb.n_list; i++) {
        if (!u->present[i] && own->list[i].kind == ENTRANCE_KIND(LINK)) {
            removed_links++;
        }
    }
    for (size_t i = 0; i < own->pb.n_list; i++) {
        Fly__V1__AppEntrance entry = own->list[i];
        const bool is_link = entry.kind == ENTRANCE_KIND(LINK);
        if (!u->present[i] && (!is_link || removed_links-- > LEDGER_REMOVED_LINKS_MAX)) {
            u->d->changed = true;
            continue;
        }
        u->d->changed = u->d->changed || (!u->present[i] && !entry.removed);
        entry.removed = !u->present[i];
        own->list[kept++] = entry;
    }
    own->pb.n_list = kept;
}

static void follow_releases(struct update *u)
{
    const Fly__V1__App *app = &u->d->app;

    make_writable(u->d);
    (void)entrances_visit(app->current, NULL, note_present, u);
    if (app->rollout != NULL) {
        (void)entrances_visit(app->rollout->release, app->rollout->command, note_present, u);
    }
    if (app->public_ports || (app->rollout != NULL && app->rollout->becomes_public)) {
        (void)note_present(u, ENTRANCE_KIND(PUBLIC), "");
    }
    drop_absent(u);
}

bool ledger_is_due(const Fly__V1__App *app)
{
    return app_has_release(app) && app->entrances == NULL;
}

static bool is_reported_open(const struct app_view *v, const Fly__V1__AppProcess *p)
{
    for (size_t i = 0; i < v->report_count; i++) {
        if (app_names_include(v->reports[i]->open_digests, v->reports[i]->n_open_digests,
                              p->digest)) {
            return true;
        }
    }
    return false;
}

/* Returns whether it has marked a process. */
static bool mark_open(struct app_draft *d, const struct app_view *v, struct draft_release *release)
{
    bool marked = false;

    for (size_t i = 0; i < release->pb.n_processes; i++) {
        Fly__V1__AppProcess *p = &release->processes[i];
        if (!p->open && is_reported_open(v, p)) {
            p->open = d->changed = marked = true;
        }
    }
    return marked;
}

bool ledger_observe(struct app_draft *d, const struct app_view *v)
{
    const Fly__V1__App *app = &d->app;

    if (app->current != NULL) {
        (void)mark_open(d, v, &d->current);
    }
    if (app->rollout == NULL || !mark_open(d, v, &d->next)) {
        return true;
    }
    return app->current == NULL || app->entrances == NULL ||
           entrances_origin(app->rollout, NULL) != ORIGIN_ROLLBACK ||
           entrances_include(app->current, ENTRANCE_KIND(OPEN), "");
}

void ledger_update(struct app_draft *d, const struct app_view *v)
{
    const bool is_first = ledger_is_due(&d->app) && v->knows_names;

    if (is_first || (app_has_release(&d->app) && d->app.entrances != NULL && d->changed)) {
        follow_releases(&(struct update){.d = d, .v = v, .by = ""});
    }
}

void ledger_record(struct app_draft *d, const struct app_view *v, struct entrance_actor actor,
                   const Fly__V1__ChangeAppRequest *q, bool existed)
{
    const bool deploys = q->change == FLY__V1__APP_CHANGE__APP_CHANGE_DEPLOY;
    const bool is_first = d->app.entrances == NULL;
    struct update u = {.d = d,
                       .v = v,
                       .origin = deploys ? entrances_origin(q->rollout, q->restore) : ORIGIN_NEW,
                       .saved = deploys && q->restore != NULL ? q->restore->entrances : NULL,
                       .by = actor.subject,
                       .by_collaborator = !entrance_actor_owns(actor, &d->app)};

    if (!app_has_release(&d->app) || (is_first && existed)) {
        return;
    }
    if (!existed && (is_first || u.origin != ORIGIN_TRASH)) {
        make_writable(d);
        drop_absent(&u); /* these were of the destroyed app */
        d->entrances.pb.named_ms = v->wall_ms;
    }
    follow_releases(&u);
}
