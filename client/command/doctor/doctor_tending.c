#include "client/command/doctor/doctor_tending.h"

#include <stdio.h>
#include <string.h>

#include "fly/v1/tending.rpc.h"
#include "proto/base/append.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"
#include "proto/model/care_wire.h"

enum { LOOK_MS = 3000 };

static bool has_care(const Fly__V1__Machine *m)
{
    return m->clean_s != 0 || m->care != NULL;
}

static bool may_be_tended(const Fly__V1__Machine *m)
{
    return m->host == NULL || has_care(m);
}

static bool has_any(const struct machine_list *list, bool (*test)(const Fly__V1__Machine *m))
{
    for (size_t i = 0; i < list->count; i++) {
        if (test(list->machines[i])) {
            return true;
        }
    }
    return false;
}

static void report_untended(struct doctor *d, const Fly__V1__TendingStatusReply *told)
{
    char names[DOCTOR_TEXT_SIZE / 2] = "";
    size_t size = 0;
    size_t shown = 0;

    for (; shown < told->n_untended && size < sizeof names / 2; shown++) {
        fly_text_append(names, sizeof names, &size, "%s%.63s", shown > 0 ? ", " : "",
                        told->untended[shown]);
    }
    if (told->untended_count > shown) {
        fly_text_append(names, sizeof names, &size, " and %zu more", told->untended_count - shown);
    }
    doctor_put(d, FINDING_TEND_MISSING, NULL,
               doctor_text(d, "no `flyrpc machines tend` cleans or checks %s", names),
               "start it with --clean for rows with `clean`, and with --check for machines that "
               "are down; until then, `flyrpc machines ready NAME` opens a machine");
    doctor_alert(d, "tending:missing");
}

static void report_overdue(struct doctor *d, const Fly__V1__Machine *m)
{
    char care[CARE_TEXT_SIZE];
    char fix[DOCTOR_TEXT_SIZE];

    (void)snprintf(fix, sizeof fix,
                   "repair the machine, and read the output of `flyrpc machines tend`; `flyrpc "
                   "machines ready %.63s` declares it clean and working",
                   m->name);
    doctor_put(d, FINDING_MACHINE_OVERDUE, m->name,
               doctor_text(d, "%.63s has been %s", m->name,
                           care_describe(m->care, fly_clock_wall_ms(), care)),
               fix);
    doctor_alert(d, "tending:overdue/%s", m->name);
}

static void report_checks(struct doctor *d, const Fly__V1__Tender *t)
{
    const char *with = t->where[0] != '\0' ? " --where " : "";

    if (t->unrunnable_checks > 0) {
        doctor_put(d, FINDING_CHECKS_FAILING, NULL,
                   doctor_text(d,
                               "%.63s's `flyrpc machines tend%s%.200s` cannot run its check for %u "
                               "machine%s, so a broken one would stay open",
                               t->subject, with, t->where, t->unrunnable_checks,
                               t->unrunnable_checks == 1 ? "" : "s"),
                   "read its output, and repair its --check");
    } else if (t->failing_checks > 0) {
        doctor_put(d, FINDING_CHECKS_FAILING, NULL,
                   doctor_text(d,
                               "every check of %.63s's `flyrpc machines tend%s%.200s` fails, which "
                               "closes %u machine%s",
                               t->subject, with, t->where, t->failing_checks,
                               t->failing_checks == 1 ? "" : "s"),
                   "repair the machines, its network or its --check; or stop it, and open them "
                   "with `flyrpc machines ready --all-down`");
    } else {
        return;
    }
    doctor_alert(d, "tending:checks/%.63s/%.200s", t->subject, t->where);
}

static bool is_named_overdue(const Fly__V1__TendingStatusReply *told, const char *name)
{
    for (size_t i = 0; i < told->n_overdue; i++) {
        if (strcmp(told->overdue[i]->name, name) == 0) {
            return true;
        }
    }
    return false;
}

/* An admin who has cordoned a machine knows of its trouble. */
static bool is_down(const Fly__V1__Machine *m)
{
    return care_is_down(m->care) && !m->cordoned;
}

static bool fails_cleaning(const Fly__V1__Machine *m)
{
    struct machine_care care;

    return !m->cordoned && care_message_read(m->care, m->clean_s, &care) &&
           machine_care_fails(&care);
}

static const struct ailment {
    bool (*test)(const Fly__V1__Machine *m);
    enum finding_code code;
    const char *state;
    const char *fix;
} ailments[] = {
    {is_down, FINDING_MACHINE_DOWN, "down",
     "repair or cordon the machine; it opens when it passes its check"},
    {fails_cleaning, FINDING_CLEANING_FAILING, "failing its cleaning",
     "read the output of `flyrpc machines tend`, and repair the machine or the command"},
};

static void report_ailment(struct doctor *d, const struct machine_list *list,
                           const Fly__V1__TendingStatusReply *told, const struct ailment *ailment)
{
    const Fly__V1__Machine *first = NULL;
    char care[CARE_TEXT_SIZE];
    char more[48] = "";
    size_t count = 0;

    for (size_t i = 0; i < list->count; i++) {
        const Fly__V1__Machine *m = list->machines[i];
        if (ailment->test(m) && !is_named_overdue(told, m->name) && count++ == 0) {
            first = m;
        }
    }
    if (count > 1) {
        (void)snprintf(more, sizeof more, ", and so %s %zu more", count == 2 ? "is" : "are",
                       count - 1);
    }
    if (first != NULL) {
        doctor_put(d, ailment->code, first->name,
                   doctor_text(d, "%.63s is %s (%s)%s", first->name, ailment->state,
                               care_reason(first->care, care), more),
                   ailment->fix);
    }
}

static void report(struct doctor *d, const struct machine_list *list,
                   const Fly__V1__TendingStatusReply *told)
{
    const size_t before = d->count;

    for (size_t i = 0; i < told->n_tenders; i++) {
        report_checks(d, told->tenders[i]);
    }
    if (told->n_silent > 0) {
        doctor_unknown(d, "tending:checks/");
    }
    for (size_t i = 0; i < FLY_ARRAY_COUNT(ailments); i++) {
        report_ailment(d, list, told, &ailments[i]);
    }
    if (told->untended_count > 0 && told->n_silent > 0) {
        doctor_put_incomplete(d, "tending",
                              doctor_text(d,
                                          "edge %.63s did not say whether a tend runs through it",
                                          told->silent[0]),
                              NULL);
        doctor_unknown(d, "tending:missing");
    } else if (told->untended_count > 0) {
        report_untended(d, told);
    }
    for (size_t i = 0; i < told->n_overdue; i++) {
        if (told->overdue[i]->care != NULL) {
            report_overdue(d, told->overdue[i]);
        }
    }
    if (told->overdue_count > told->n_overdue) {
        doctor_put(d, FINDING_MACHINE_OVERDUE, NULL,
                   doctor_text(d, "%zu more machines have been cleaning or down for too long",
                               told->overdue_count - told->n_overdue),
                   "`flyrpc machines` lists them");
        doctor_unknown(d, "tending:overdue/");
    } else if (d->count == before && (told->n_tenders > 0 || has_any(list, has_care))) {
        doctor_pass(d, "tending",
                    doctor_text(d, "processes that tend machines: %zu", told->n_tenders));
    }
}

void doctor_check_tending(struct doctor *d, const struct machine_list *list)
{
    const Fly__V1__TendingStatusRequest request = FLY__V1__TENDING_STATUS_REQUEST__INIT;
    struct rpc_reply reply = {0};

    if (!has_any(list, may_be_tended)) {
        return;
    }
    if (session_call(&d->command->session, &rpc_tending_status, &request.base, LOOK_MS, &reply,
                     NULL) == FLY_OK) {
        report(d, list, (const Fly__V1__TendingStatusReply *)reply.message);
    } else {
        if (has_any(list, has_care)) {
            doctor_put_incomplete(d, "tending", "the edge did not say who tends the machines",
                                  NULL);
        }
        doctor_unknown(d, "tending:");
    }
    rpc_reply_fini(&reply);
}
