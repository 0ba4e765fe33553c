#include "node/slice/core/base/entry.h"

#include <string.h>

#include "node/slice/core/base/command_body.h"
#include "proto/base/check.h"
#include "proto/base/id.h"
#include "proto/model/booking.h"
#include "proto/model/devices.h"
#include "proto/model/machine_labels.h"

enum { MAGIC = 0xf1, COMMAND_HEAD_SIZE = 3, COUNT_AT = 2 };
enum { TERM_WHOLE = 1, TERM_RESERVED = 2, TERM_WAITED = 4, TERM_FIXED_END = 8 };

/* Another VM like that of the command before, which `c` still is. */
static void follow_get(struct fly_reader *r, struct command *c)
{
    c->earmark = (struct earmark_id){.slice = 0};
    c->replaces = c->earmark;
    c->machine = fly_get_u32(r);
    c->follows = true;
}

bool command_launches(enum command_type type)
{
    return type == COMMAND_LAUNCH || type == COMMAND_LAUNCH_FOR || type == COMMAND_RUN;
}

bool command_destroys(enum command_type type)
{
    return type == COMMAND_DESTROY || type == COMMAND_EXPIRE;
}

bool command_is_asked(enum command_type type)
{
    return type == COMMAND_DESTROY || type == COMMAND_WANT || type == COMMAND_EXTEND ||
           type == COMMAND_REVOKE || type == COMMAND_MACHINE_CORDON ||
           type == COMMAND_MACHINE_CORDON_NOTED || type == COMMAND_MACHINE_UNCORDON ||
           type == COMMAND_CARE || type == COMMAND_PROLONG || type == COMMAND_KEEP ||
           type == COMMAND_SHORTEN || type == COMMAND_ACCESS;
}

bool command_follows_row(enum command_type type)
{
    return type == COMMAND_MACHINE_ADD || type == COMMAND_MACHINE_ADD_DESCRIBED ||
           type == COMMAND_MACHINE_RESIZE || type == COMMAND_MACHINE_REMOVE ||
           type == COMMAND_MACHINE_DESCRIBE || type == COMMAND_MACHINE_EQUIP;
}

/* What stands before the body of a launch that has labels. */
static void labelled_get(struct fly_reader *r, struct command *c)
{
    *c = (struct command){.type = (enum command_type)fly_get_u8(r)};
    fly_get_string8(r, c->labels, sizeof c->labels);
    r->failed = r->failed || !labels_ok(c->labels) || !command_launches(c->type);
}

/* The same for a launch with conditions, which need not have labels. */
static void conditional_get(struct fly_reader *r, struct command *c)
{
    *c = (struct command){.type = (enum command_type)fly_get_u8(r)};
    fly_get_string8(r, c->labels, sizeof c->labels);
    conditions_get(r, &c->conditions);
    r->failed = r->failed || (c->labels[0] != '\0' && !labels_ok(c->labels)) ||
                !vm_conditions_given(&c->conditions) || !command_launches(c->type);
}

static bool has_terms(const struct command *c)
{
    return (c->type == COMMAND_LAUNCH || c->type == COMMAND_LAUNCH_FOR) &&
           (vm_terms_given(&c->terms) || c->by[0] != '\0');
}

enum { TERM_CALENDAR_SHIFT = 4 }; /* the bits above TERM_FIXED_END */

static void terms_put(struct fly_writer *w, const struct command *c)
{
    fly_put_u8(w, (c->terms.whole ? TERM_WHOLE : 0) | (c->terms.reserved ? TERM_RESERVED : 0) |
                      (c->terms.waited_ms != 0 ? TERM_WAITED : 0) |
                      (c->terms.fixed_end ? TERM_FIXED_END : 0) |
                      c->terms.calendar << TERM_CALENDAR_SHIFT);
    fly_put_u32(w, c->terms.lease_s);
    devices_put(w, &c->terms.devices);
    fly_put_string8(w, c->by);
    if (c->terms.waited_ms != 0) {
        fly_put_u32(w, c->terms.waited_ms);
    }
}

/* The same for a launch with terms, which needs neither labels nor conditions. */
static void termed_get(struct fly_reader *r, struct command *c)
{
    *c = (struct command){.type = (enum command_type)fly_get_u8(r)};
    fly_get_string8(r, c->labels, sizeof c->labels);
    conditions_get(r, &c->conditions);
    const unsigned flags = fly_get_u8(r);
    c->terms.whole = (flags & TERM_WHOLE) != 0;
    c->terms.reserved = (flags & TERM_RESERVED) != 0;
    c->terms.fixed_end = (flags & TERM_FIXED_END) != 0;
    c->terms.calendar = (uint8_t)(flags >> TERM_CALENDAR_SHIFT);
    c->terms.lease_s = fly_get_u32(r);
    devices_get(r, &c->terms.devices);
    fly_get_string8(r, c->by, sizeof c->by);
    if ((flags & TERM_WAITED) != 0) {
        c->terms.waited_ms = fly_get_u32(r);
        r->failed = r->failed || c->terms.waited_ms == 0;
    }
    r->failed = r->failed || c->terms.calendar > CALENDAR_MAINTENANCE || !has_terms(c) ||
                (c->labels[0] != '\0' && !labels_ok(c->labels)) ||
                (c->by[0] != '\0' && !fly_name_ok(c->by));
}

static void dated_get(struct fly_reader *r, struct command *c)
{
    termed_get(r, c);
    c->terms.starts_s = fly_get_u32(r);
    c->terms.until_s = fly_get_u32(r);
    r->failed = r->failed || c->type != COMMAND_LAUNCH_FOR || !vm_terms_given(&c->terms) ||
                c->terms.starts_s >= c->terms.until_s;
}

static void succeeding_get(struct fly_reader *r, struct command *c)
{
    const uint64_t predecessor = fly_get_u64(r);
    const unsigned type = fly_get_u8(r);

    (type == COMMAND_DATED ? dated_get : termed_get)(r, c);
    c->terms.predecessor = predecessor;
    r->failed = r->failed || predecessor == 0 || (type != COMMAND_DATED && type != COMMAND_TERMED);
}

static bool is_explained(const struct command *c)
{
    return (c->type == COMMAND_DESTROY || c->type == COMMAND_REVOKE) && c->note[0] != '\0';
}

/* What stands before the body of a destroy that has a reason. */
static void explained_get(struct fly_reader *r, struct command *c)
{
    *c = (struct command){.type = (enum command_type)fly_get_u8(r)};
    fly_get_string8(r, c->note, sizeof c->note);
    r->failed = r->failed || !is_explained(c) || !note_ok(c->note);
}

static bool has_end(const struct command *c)
{
    return (c->type == COMMAND_EXTEND || c->type == COMMAND_PROLONG) && c->end_s != 0;
}

/* What stands before the body of an extension to a time. */
static void until_get(struct fly_reader *r, struct command *c)
{
    *c = (struct command){.type = (enum command_type)fly_get_u8(r)};
    c->end_s = fly_get_u32(r);
    r->failed = r->failed || !has_end(c);
}

/* The type under which the command stands in a batch. */
static enum command_type wire_type(const struct command *c)
{
    if (c->follows) {
        return COMMAND_LAUNCH_NEXT;
    }
    if (is_explained(c)) {
        return COMMAND_EXPLAINED;
    }
    if (has_end(c)) {
        return COMMAND_UNTIL;
    }
    if (has_terms(c)) {
        return c->terms.until_s != 0 ? COMMAND_DATED : COMMAND_TERMED;
    }
    if (command_launches(c->type) && vm_conditions_given(&c->conditions)) {
        return COMMAND_CONDITIONAL;
    }
    return c->labels[0] != '\0' ? COMMAND_LABELLED : c->type;
}

void entry_begin(struct fly_writer *w, void *out, size_t max, const struct batch_head *head)
{
    FLY_CHECK(max >= ENTRY_HEAD_SIZE);
    *w = fly_writer_over(out, max);
    fly_put_u8(w, MAGIC);
    fly_put_u8(w, ENTRY_VERSION);
    batch_head_put(w, 0, head);
}

static uint16_t batch_count(const struct fly_writer *w)
{
    return (uint16_t)(w->data[COUNT_AT] | w->data[COUNT_AT + 1] << 8);
}

static void set_count(struct fly_writer *w, unsigned count)
{
    w->data[COUNT_AT] = (uint8_t)count;
    w->data[COUNT_AT + 1] = (uint8_t)(count >> 8);
}

bool entry_put(struct fly_writer *w, const struct command *command)
{
    uint8_t body[ENTRY_COMMAND_BYTES_MAX];
    struct fly_writer b = fly_writer_over(body, sizeof body);
    unsigned count = batch_count(w);
    const enum command_type type = wire_type(command);
    const bool succeeds =
        !command->follows && has_terms(command) && command->terms.predecessor != 0;

    if (succeeds) {
        fly_put_u64(&b, command->terms.predecessor);
        fly_put_u8(&b, (uint8_t)type);
    }
    if (command->follows) {
        fly_put_u32(&b, command->machine);
    } else if (type == COMMAND_UNTIL) {
        fly_put_u8(&b, (uint8_t)command->type);
        fly_put_u32(&b, command->end_s);
        command_body_put(&b, command);
    } else {
        if (type != command->type) {
            fly_put_u8(&b, (uint8_t)command->type);
            fly_put_string8(&b, type == COMMAND_EXPLAINED ? command->note : command->labels);
        }
        if (type == COMMAND_CONDITIONAL || type == COMMAND_TERMED || type == COMMAND_DATED) {
            conditions_put(&b, &command->conditions);
        }
        if (type == COMMAND_TERMED || type == COMMAND_DATED) {
            terms_put(&b, command);
        }
        if (type == COMMAND_DATED) {
            fly_put_u32(&b, command->terms.starts_s);
            fly_put_u32(&b, command->terms.until_s);
        }
        command_body_put(&b, command);
    }
    FLY_CHECK(!b.failed);
    if (count >= SLICE_BATCH_COMMANDS_MAX || w->max - w->size < COMMAND_HEAD_SIZE + b.size) {
        return false;
    }
    fly_put_u8(w, (uint8_t)(succeeds ? COMMAND_SUCCEEDING : type));
    fly_put_u16(w, (uint16_t)b.size);
    fly_put_bytes(w, body, b.size);
    set_count(w, count + 1);
    if (reservation_is_partial(command->reservation)) {
        w->data[1] = ENTRY_VERSION_RESERVATIONS;
    }
    return true;
}

bool entry_has_room(const struct fly_writer *w, uint32_t behind)
{
    size_t bytes = (size_t)(COMMAND_HEAD_SIZE + 4) * behind;

    return batch_count(w) + behind < SLICE_BATCH_COMMANDS_MAX &&
           w->max - w->size >= COMMAND_HEAD_SIZE + ENTRY_COMMAND_BYTES_MAX + bytes;
}

bool entry_asker(const struct command *c)
{
    static const struct fly_key nobodys;

    return c->type == COMMAND_RELEASE && key_equal(&c->key, &nobodys);
}

bool entry_put_asked(struct fly_writer *w, char asker[static FLY_SUBJECT_SIZE],
                     const struct command *command)
{
    const bool tells =
        command_follows_row(command->type)
            ? command->subject[0] != '\0'
            : command_is_asked(command->type) && strcmp(asker, command->subject) != 0;

    if (!tells) {
        const bool fits = entry_put(w, command);
        if (fits && entry_asker(command)) { /* a user's own key may be that of zeros */
            memcpy(asker, command->subject, FLY_SUBJECT_SIZE);
        }
        return fits;
    }
    struct command teller = {.type = COMMAND_RELEASE,
                             .vm = command_follows_row(command->type) ? ENTRY_ROW_AUTHOR
                                                                      : command->vm};
    unsigned count = batch_count(w);
    size_t size = w->size;
    memcpy(teller.subject, command->subject, sizeof teller.subject);
    if (entry_put(w, &teller) && entry_put(w, command)) {
        memcpy(asker, command->subject, FLY_SUBJECT_SIZE);
        return true;
    }
    w->size = size;
    set_count(w, count);
    return false;
}

size_t entry_end(struct fly_writer *w)
{
    FLY_CHECK(!w->failed && batch_count(w) > 0);
    return w->size;
}

enum fly_status entry_head_decode(struct fly_reader *r, struct batch_head *out,
                                  struct fly_error *error)
{
    uint8_t magic = fly_get_u8(r);
    uint8_t version = fly_get_u8(r);

    if (r->failed || magic != MAGIC) {
        return fly_error_set(error, FLY_DATA_LOSS, "not a batch of slice commands");
    }
    if (version < ENTRY_VERSION_FIRST) {
        return fly_error_set(error, FLY_DATA_LOSS, "invalid batch version %u", version);
    }
    if (version > ENTRY_VERSION_RESERVATIONS) {
        return fly_error_set(error, FLY_UNIMPLEMENTED,
                             "batch version %u is newer than this node's %u: upgrade flynode",
                             version, ENTRY_VERSION_RESERVATIONS);
    }
    out->version = version;
    return batch_head_get(r, SLICE_BATCH_COMMANDS_MAX, out, error);
}

/* All but what takes a hash: the check of its key, and the key of one that follows. */
static enum fly_status command_get(struct fly_reader *r, struct command *out,
                                   struct fly_error *error)
{
    unsigned type = fly_get_u8(r);
    size_t size = fly_get_u16(r);
    const uint8_t *body = fly_get_bytes(r, size);

    if (body == NULL) {
        return fly_error_set(error, FLY_DATA_LOSS, "command is truncated");
    }
    struct fly_reader b = fly_reader_over(body, size);
    if (type == COMMAND_LAUNCH_NEXT) {
        if (out->type != COMMAND_LAUNCH && out->type != COMMAND_LAUNCH_FOR) {
            return fly_error_set(error, FLY_DATA_LOSS,
                                 "command of type %u does not follow a launch", type);
        }
        follow_get(&b, out);
    } else if (type == COMMAND_LABELLED) {
        labelled_get(&b, out);
    } else if (type == COMMAND_CONDITIONAL) {
        conditional_get(&b, out);
    } else if (type == COMMAND_TERMED) {
        termed_get(&b, out);
    } else if (type == COMMAND_DATED) {
        dated_get(&b, out);
    } else if (type == COMMAND_SUCCEEDING) {
        succeeding_get(&b, out);
    } else if (type == COMMAND_EXPLAINED) {
        explained_get(&b, out);
    } else if (type == COMMAND_UNTIL) {
        until_get(&b, out);
    } else {
        *out = (struct command){.type = (enum command_type)type};
    }
    if (type != COMMAND_LAUNCH_NEXT && !b.failed && !command_body_get(&b, out)) {
        return fly_error_set(error, FLY_UNIMPLEMENTED,
                             "command type %u is not known to this node: upgrade flynode", type);
    }
    if (!fly_reader_done(&b)) {
        return fly_error_set(error, FLY_DATA_LOSS, "command of type %u is malformed", type);
    }
    return FLY_OK;
}

enum fly_status entry_command_check(struct fly_reader *r, struct command *out,
                                    struct fly_error *error)
{
    enum fly_status status = command_get(r, out, error);

    /* that of zeros, which a command without a key has, is a valid one */
    if (status == FLY_OK && !out->follows && !key_valid(&out->key)) {
        return fly_error_set(error, FLY_DATA_LOSS, "command of type %u is malformed", out->type);
    }
    return status;
}

void entry_command_read(struct fly_reader *r, struct command *out)
{
    FLY_CHECK(command_get(r, out, NULL) == FLY_OK);
    if (out->follows) {
        out->key = key_next(&out->key, 1);
    }
}

enum fly_status entry_command_decode(struct fly_reader *r, struct command *out,
                                     struct fly_error *error)
{
    enum fly_status status = entry_command_check(r, out, error);

    if (status == FLY_OK && out->follows) {
        out->key = key_next(&out->key, 1);
    }
    return status;
}
