/* event_kind: every value of an event's enums has its own words, so a new one fails here. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "client/lib/output/event_words.h"
#include "proto/base/check.h"
#include "proto/events/event.h"

#define TYPE(name) FLY__V1__EVENT_TYPE__EVENT_##name

/* A value is tried in events of both types. `others`: the values that no such event has. */
static const struct {
    const char *field;
    Fly__V1__EventType types[2];
    const char *others;
} deciding[] = {
    {"type", {0, 0}, ""},
    {"care_change", {TYPE(MACHINE_CHANGED), TYPE(MACHINE_CHANGED)}, ""},
    {"end_cause", {TYPE(VM_DESTROYED), TYPE(VM_UNBOOKED)}, ""},
    {"access_change", {TYPE(VM_ACCESS), TYPE(VM_ACCESS)}, ""},
    {"state",
     {TYPE(VM_CHANGED), TYPE(VM_CHANGED)},
     "VM_STATE_DESTROYING VM_STATE_DESTROYED VM_STATE_BOOKED"},
};

static enum event_kind kind_with(const ProtobufCFieldDescriptor *field, int value,
                                 Fly__V1__EventType type)
{
    Fly__V1__Event event = FLY__V1__EVENT__INIT;

    event.type = type;
    event.reserved = true;
    event.want = FLY__V1__VM_WANT__VM_WANT_RUN;
    event.state = FLY__V1__VM_STATE__VM_STATE_STARTED;
    event.access_change = FLY__V1__ACCESS_CHANGE__ACCESS_CHANGE_ALLOWED;
    memcpy((char *)&event + field->offset, &value, sizeof value);
    return event_kind_of_message(&event);
}

static void check_values(const ProtobufCFieldDescriptor *field, size_t row)
{
    const ProtobufCEnumDescriptor *all = field->descriptor;
    bool seen[EVENT_KIND_COUNT][EVENT_KIND_COUNT] = {{false}};

    for (const ProtobufCEnumValue *v = all->values; v < all->values + all->n_values; v++) {
        if (v->value == 0 || strstr(deciding[row].others, v->name) != NULL) {
            continue;
        }
        const enum event_kind a = kind_with(field, v->value, deciding[row].types[0]);
        const enum event_kind b = kind_with(field, v->value, deciding[row].types[1]);
        if (a == KIND_UNKNOWN || b == KIND_UNKNOWN || seen[a][b]) {
            fail_msg("%s needs its own kind in proto/events/event_kind.h", v->name);
        }
        seen[a][b] = true;
    }
}

static void test_each_value_has_a_kind(void **state)
{
    const ProtobufCMessageDescriptor *event = &fly__v1__event__descriptor;

    (void)state;
    for (const ProtobufCFieldDescriptor *f = event->fields; f < event->fields + event->n_fields;
         f++) {
        size_t row = 0;
        while (row < FLY_ARRAY_COUNT(deciding) && strcmp(deciding[row].field, f->name) != 0) {
            row++;
        }
        if (row < FLY_ARRAY_COUNT(deciding)) {
            check_values(f, row);
        } else if (f->type == PROTOBUF_C_TYPE_ENUM && strcmp(f->name, "want") != 0 &&
                   strcmp(f->name, "reason") != 0) {
            fail_msg("decide whether Event.%s changes an event's kind", f->name);
        }
    }
}

static void test_names_and_words_differ(void **state)
{
    (void)state;
    for (enum event_kind a = 0; a < EVENT_KIND_COUNT; a++) {
        assert_in_range(strnlen(event_kind_name(a), EVENT_KIND_NAME_SIZE), 1,
                        EVENT_KIND_NAME_SIZE - 1);
        for (enum event_kind b = 0; b < a; b++) {
            assert_string_not_equal(event_kind_name(a), event_kind_name(b));
            assert_string_not_equal(event_kind_words(a), event_kind_words(b));
        }
    }
}

static void test_a_cleaning_ends_in_three_ways(void **state)
{
    struct event e = {.type = EVENT_MACHINE_CHANGED, .care_change = CARE_CHANGE_CLEANED};

    (void)state;
    assert_int_equal(event_kind_of(&e), KIND_CLEANED);
    e.care.state = CARE_CLEANING_SHARES;
    assert_int_equal(event_kind_of(&e), KIND_PARTLY_CLEANED);
    e.care.state = CARE_DOWN;
    assert_int_equal(event_kind_of(&e), KIND_DOWN);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_each_value_has_a_kind),
        cmocka_unit_test(test_names_and_words_differ),
        cmocka_unit_test(test_a_cleaning_ends_in_three_ways),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
