#include "client/lib/output/shape_care.h"

#include "client/lib/output/event_words.h"
#include "client/lib/output/shape.h"
#include "fly/v1/tending.pb-c.h"
#include "proto/base/append.h"
#include "proto/base/time.h"
#include "proto/model/care_wire.h"

const char *care_event_text(const Fly__V1__Event *event, bool for_script,
                            char out[static CARE_EVENT_TEXT_SIZE])
{
    const bool is_step = event->care_change != 0;
    const char *name = for_script ? care_change_name(event->care_change) : NULL;
    const Fly__V1__MachineCare *care = event->machine_care;
    char reason[CARE_TEXT_SIZE];
    size_t size = 0;

    fly_text_append(out, CARE_EVENT_TEXT_SIZE, &size, "%s",
                    name != NULL ? name
                    : is_step    ? event_words(event)
                                 : "");
    if (care != NULL && (is_step || event->type == FLY__V1__EVENT_TYPE__EVENT_VM_DESTROYED)) {
        fly_text_append(out, CARE_EVENT_TEXT_SIZE, &size, "%snow %s: %s", size > 0 ? "; " : "",
                        care->state == FLY__V1__CARE_STATE__CARE_DOWN ? "down" : "cleaning",
                        care_reason(care, reason));
    }
    return out;
}

json_t *shape_care(const Fly__V1__MachineCare *care)
{
    char reason[CARE_TEXT_SIZE];
    char since[FLY_TIME_TEXT_SIZE];

    if (care == NULL) {
        return NULL;
    }
    fly_time_format(care->since_ms, since);
    return json_pack("{s:s?,s:s,s:s*,s:I,s:o,s:o,s:o,s:o}", "state", care_state_name(care->state),
                     "since", since, "phase", care_phase_name(care->phase), "failures",
                     (json_int_t)care->failures, "output", shape_text_or_null(care->output),
                     "last_owner", shape_text_or_null(care->last_owner), "last_vm",
                     shape_text_or_null(care->last_vm), "text",
                     shape_text(care_reason(care, reason)));
}

json_t *shape_clean_time(uint32_t clean_s)
{
    return clean_s != 0 ? json_integer(clean_s) : NULL;
}

json_t *shape_machine_ready(const ProtobufCMessage *message)
{
    const Fly__V1__DeclareReadyReply *reply = (const Fly__V1__DeclareReadyReply *)message;

    return json_pack("{s:o,s:b,s:o*}", "machine", shape_text(reply->machine), "changed",
                     reply->changed, "care", shape_care(reply->care));
}

static json_t *names_of(char *const *names, size_t count)
{
    json_t *array = json_array();

    for (size_t i = 0; i < count; i++) {
        (void)json_array_append_new(array, shape_text(names[i]));
    }
    return array;
}

json_t *shape_tending(const ProtobufCMessage *message)
{
    const Fly__V1__TendingStatusReply *reply = (const Fly__V1__TendingStatusReply *)message;
    json_t *tenders = json_array();
    json_t *overdue = json_array();

    for (size_t i = 0; i < reply->n_tenders; i++) {
        const Fly__V1__Tender *t = reply->tenders[i];
        (void)json_array_append_new(
            tenders,
            json_pack("{s:o,s:o,s:b,s:b,s:I,s:I,s:I}", "subject", shape_text(t->subject), "where",
                      shape_text(t->where), "cleans", t->cleans, "checks", t->checks, "silent_ms",
                      (json_int_t)t->silent_ms, "failing_checks", (json_int_t)t->failing_checks,
                      "unrunnable_checks", (json_int_t)t->unrunnable_checks));
    }
    for (size_t i = 0; i < reply->n_overdue; i++) {
        const Fly__V1__Machine *m = reply->overdue[i];
        (void)json_array_append_new(overdue, json_pack("{s:o,s:o*}", "name", shape_text(m->name),
                                                       "care", shape_care(m->care)));
    }
    return json_pack("{s:o,s:o,s:I,s:o,s:I,s:o}", "tenders", tenders, "silent",
                     names_of(reply->silent, reply->n_silent), "untended_count",
                     (json_int_t)reply->untended_count, "untended",
                     names_of(reply->untended, reply->n_untended), "overdue_count",
                     (json_int_t)reply->overdue_count, "overdue", overdue);
}
