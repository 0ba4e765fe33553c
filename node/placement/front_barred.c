#include "node/placement/front_barred.h"

#include <string.h>

#include "node/cluster/core/catalog/lookup.h"
#include "node/placement/front_judge.h"
#include "node/placement/front_multipart.h"
#include "node/placement/front_where.h"
#include "proto/model/teams.h"

enum { READ_MAX = 256 }; /* machines whose teams a refusal collects */

struct survey {
    const struct catalog *catalog;
    bool has_own; /* a machine suits the launch and admits its user */
    uint32_t barred;
    char machine[FLY_NAME_SIZE]; /* the first of those */
    char teams[FLY_TEAMS_SIZE];
    bool has_more_teams;
};

static void note(void *user, const char *name, const struct placing_verdict *verdict)
{
    struct survey *s = user;
    const uint32_t lacks = verdict->lacks & PLACING_UNSUITED & ~PLACING_BIT(PLACING_QUOTA);
    char teams[FLY_TEAMS_SIZE];
    struct catalog_machine m;

    s->has_own = s->has_own || lacks == 0;
    if (s->has_own || lacks != PLACING_BIT(PLACING_TEAM)) {
        return;
    }
    if (s->barred++ == 0) {
        (void)fly_copy_string(s->machine, sizeof s->machine, name);
    }
    if (s->barred <= READ_MAX && catalog_machine_lookup(s->catalog, name, &m) != 0 &&
        !teams_add(s->teams, teams_of_labels(m.labels, teams))) {
        s->has_more_teams = true;
    }
}

/* False: the teams are not what keeps the launch out. */
static bool survey_launch(const struct front *f, const struct launch_spec *spec, struct survey *s)
{
    const struct catalog *c = f->config.catalog;
    const struct placing_spec judged = front_judge_spec(f, spec);
    const struct catalog_wish wish = front_where_wish(f, spec);
    const uint32_t count = spec->any ? catalog_region_count(c) : spec->region_count;
    struct catalog_machine m;

    for (uint32_t i = 0; i < count && !s->has_own; i++) {
        const char *name = spec->any ? "" : spec->regions[i].machine;
        const uint32_t slice = name[0] != '\0' ? catalog_machine_lookup(c, name, &m) : 0;
        if (slice != 0) {
            note(s, name,
                 &(struct placing_verdict){.lacks = front_judge_lacks(f, slice, &m, &judged)});
        } else if (name[0] == '\0') {
            catalog_judge_region(c,
                                 spec->any ? catalog_region_at(c, i)->code : spec->regions[i].code,
                                 &wish, &judged, note, s);
        }
    }
    return !s->has_own && s->barred > 0;
}

static bool may_be_barred(const struct front *f, const struct launch_spec *spec)
{
    return !workload_given(&spec->workload) && catalog_may_have_teams(f->config.catalog);
}

char *front_barred_teams(const struct front *f, const struct launch_spec *spec,
                         char out[static FLY_TEAMS_SIZE])
{
    struct survey s = {.catalog = f->config.catalog};
    const bool is_barred = may_be_barred(f, spec) && survey_launch(f, spec, &s);

    (void)fly_copy_string(out, FLY_TEAMS_SIZE, is_barred ? s.teams : "");
    return out;
}

bool front_barred_say(const struct front *f, const struct launch_spec *spec, const char *user,
                      struct refusal *r)
{
    static const char hint[] = "an admin can add a member with `flyrpc users team add TEAM USER`";
    struct survey s = {.catalog = f->config.catalog};

    if (!may_be_barred(f, spec) || !survey_launch(f, spec, &s)) {
        return false;
    }
    refusal_set(r, FLY_PERMISSION_DENIED, FLY__V1__REASON__REASON_TEAM, false, hint,
                "%s %s only the team%s %.120s%s, and %s is not a member",
                s.barred > 1 ? "the suitable machines" : s.machine,
                s.barred > 1 ? "serve" : "serves", strchr(s.teams, ',') != NULL ? "s" : "", s.teams,
                s.has_more_teams || strlen(s.teams) > 120 ? " and others" : "", user);
    return true;
}

void front_barred_explain(const struct front *f, const struct launch_spec *spec, struct refusal *r)
{
    const bool lacks_machine = r->reason == FLY__V1__REASON__REASON_REGION_FULL ||
                               r->reason == FLY__V1__REASON__REASON_NO_MATCH ||
                               r->reason == FLY__V1__REASON__REASON_TOO_LARGE ||
                               r->reason == FLY__V1__REASON__REASON_CORDONED;
    const uint32_t part = spec->parts != NULL ? spec->parts->lacking_part : 0;
    const bool is_probe = spec->only_existing && spec->ahead == 0 && part == 0;

    if (lacks_machine && !r->settled && !is_probe) {
        (void)front_barred_say(f, part != 0 ? &spec->parts->parts[part - 1].spec : spec,
                               spec->subject, r);
    }
}
