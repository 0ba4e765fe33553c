#include "client/command/doctor/doctor_tending.h"

#include <stdio.h>

#include "fly/v1/tending.rpc.h"
#include "proto/base/append.h"
#include "proto/base/clock.h"
#include "proto/model/care_wire.h"

enum { LOOK_MS = 3000 };

static bool has_care(const struct machine_list *list)
{
    for (size_t i = 0; i < list->count; i++) {
        if (list->machines[i]->clean_s != 0 || list->machines[i]->care != NULL) {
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

static void report(struct doctor *d, const Fly__V1__TendingStatusReply *told)
{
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
    } else if (told->untended_count + told->overdue_count == 0) {
        doctor_pass(d, "tending",
                    doctor_text(d, "processes that tend machines: %zu", told->n_tenders));
    }
}

void doctor_check_tending(struct doctor *d, const struct machine_list *list)
{
    const Fly__V1__TendingStatusRequest request = FLY__V1__TENDING_STATUS_REQUEST__INIT;
    struct rpc_reply reply = {0};

    if (!has_care(list)) {
        return;
    }
    if (session_call(&d->command->session, &rpc_tending_status, &request.base, LOOK_MS, &reply,
                     NULL) == FLY_OK) {
        report(d, (const Fly__V1__TendingStatusReply *)reply.message);
    } else {
        doctor_put_incomplete(d, "tending", "the edge did not say who tends the machines", NULL);
        doctor_unknown(d, "tending:");
    }
    rpc_reply_fini(&reply);
}
