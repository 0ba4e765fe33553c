#include "proto/model/devices.h"

#include <string.h>

#include "proto/base/append.h"
#include "proto/base/check.h"

enum { LISTED_RUN_MAX = 8 }; /* a longer run of numbers is written as a range */

static const char separators[] = " ,;";

size_t devices_kind_count(const struct devices *d)
{
    size_t count = 0;

    while (count < FLY_DEVICE_KINDS_MAX && d->kinds[count].count != 0) {
        count++;
    }
    return count;
}

static uint64_t lowest(uint32_t count)
{
    return count >= DEVICES_MAX ? UINT64_MAX : (UINT64_C(1) << count) - 1;
}

static uint32_t bits(uint64_t numbers)
{
    uint32_t count = 0;

    for (; numbers != 0; numbers &= numbers - 1) {
        count++;
    }
    return count;
}

/* Of a machine, free or not. */
static uint64_t all_of(const struct device_kind *kind)
{
    return lowest(kind->count + bits(kind->gaps)) & ~kind->gaps;
}

static uint64_t gaps_of(uint64_t numbers)
{
    return numbers != 0 ? lowest(DEVICES_MAX - (uint32_t)__builtin_clzll(numbers)) & ~numbers : 0;
}

static size_t place_of(const struct devices *d, const char *kind)
{
    const size_t count = devices_kind_count(d);

    for (size_t i = 0; i < count; i++) {
        if (strcmp(d->kinds[i].name, kind) == 0) {
            return i;
        }
    }
    return FLY_DEVICE_KINDS_MAX;
}

const struct device_kind *devices_find(const struct devices *d, const char *kind)
{
    const size_t at = place_of(d, kind);

    return at < FLY_DEVICE_KINDS_MAX ? &d->kinds[at] : NULL;
}

static uint32_t total_of(const struct devices *d)
{
    uint32_t total = 0;

    for (size_t i = 0; i < devices_kind_count(d); i++) {
        total += d->kinds[i].count;
    }
    return total;
}

/* A kind becomes a part of a variable's name, so it has no other characters. */
bool device_kind_ok(const char *name, size_t size)
{
    return size < FLY_DEVICE_KIND_SIZE && name[0] >= 'a' && name[0] <= 'z' &&
           strspn(name, "abcdefghijklmnopqrstuvwxyz0123456789_") >= size;
}

/* The kind must be new. False: all entries are in use. */
static bool insert(struct devices *d, const struct device_kind *kind)
{
    size_t at = devices_kind_count(d);

    if (at == FLY_DEVICE_KINDS_MAX) {
        return false;
    }
    for (; at > 0 && strcmp(d->kinds[at - 1].name, kind->name) > 0; at--) {
        d->kinds[at] = d->kinds[at - 1];
    }
    d->kinds[at] = *kind;
    return true;
}

/* --- text --- */

/* Reads one or two digits, and moves behind them. -1: there are none, or more. */
static int take_number(const char **text)
{
    const char *at = *text;
    const size_t digits = strspn(at, "0123456789");

    *text += digits;
    return digits == 1 ? at[0] - '0' : digits == 2 ? (at[0] - '0') * 10 + at[1] - '0' : -1;
}

static bool take_name(const char **text, struct device_kind *out)
{
    const size_t size = strcspn(*text, "= ,;");

    *out = (struct device_kind){.count = 0};
    if (!device_kind_ok(*text, size)) {
        return false;
    }
    memcpy(out->name, *text, size);
    *text += size;
    return true;
}

/* Reads "[0 1 4-7]", and moves behind it. 0: it is no such list, or names a number twice. */
static uint64_t take_list(const char **text)
{
    uint64_t numbers = 0;

    for (*text += 1 + strspn(*text + 1, separators); **text != ']';
         *text += strspn(*text, separators)) {
        const int first = take_number(text);
        const bool is_range = **text == '-';
        *text += is_range;
        const int last = is_range ? take_number(text) : first;
        if (first < 0 || last < first || last >= DEVICES_MAX) {
            return 0;
        }
        const uint64_t range = lowest((uint32_t)last + 1) & ~lowest((uint32_t)first);
        if ((numbers & range) != 0) {
            return 0;
        }
        numbers |= range;
    }
    ++*text;
    return numbers;
}

static enum fly_status add_item(struct devices *d, const char **text, bool of_row,
                                struct fly_error *error)
{
    struct device_kind kind;
    int count = 1;

    if (!take_name(text, &kind)) {
        return fly_error_set(error, FLY_INVALID_ARGUMENT,
                             "a kind of device has 1 to %d of a-z, 0-9 and _, and begins with a "
                             "letter, as in gpu=2",
                             FLY_DEVICE_KIND_SIZE - 1);
    }
    if (of_row && strncmp(*text, "=[", 2) == 0) {
        ++*text;
        const uint64_t numbers = take_list(text);
        if (numbers == 0) {
            return fly_error_set(error, FLY_INVALID_ARGUMENT,
                                 "list different numbers from 0 to %d, as in %s=[0 1 3]",
                                 DEVICES_MAX - 1, kind.name);
        }
        count = (int)bits(numbers);
        kind.gaps = gaps_of(numbers);
    } else if (**text == '=') {
        ++*text;
        count = take_number(text);
    }
    if (count < 1 || count > DEVICES_MAX || strchr(separators, **text) == NULL) {
        return fly_error_set(error, FLY_INVALID_ARGUMENT,
                             "the count of %s must be a number from 1 to %d", kind.name,
                             DEVICES_MAX);
    }
    if (devices_find(d, kind.name) != NULL) {
        return fly_error_set(error, FLY_INVALID_ARGUMENT, "the device %s is given twice",
                             kind.name);
    }
    kind.count = (uint32_t)count;
    kind.numbers = all_of(&kind);
    if (!insert(d, &kind) || total_of(d) > DEVICES_MAX) {
        return fly_error_set(error, FLY_INVALID_ARGUMENT,
                             "a machine has at most %d devices of %d kinds", DEVICES_MAX,
                             FLY_DEVICE_KINDS_MAX);
    }
    return FLY_OK;
}

static enum fly_status add_items(struct devices *d, const char *text, bool of_row,
                                 struct fly_error *error)
{
    struct devices sum = *d;

    for (text += strspn(text, separators); *text != '\0'; text += strspn(text, separators)) {
        const enum fly_status status = add_item(&sum, &text, of_row, error);
        if (status != FLY_OK) {
            return status;
        }
    }
    *d = sum;
    return FLY_OK;
}

enum fly_status devices_add_text(struct devices *d, const char *text, struct fly_error *error)
{
    return add_items(d, text, false, error);
}

enum fly_status devices_add_row(struct devices *d, const char *text, struct fly_error *error)
{
    return add_items(d, text, true, error);
}

enum fly_status devices_parse_row(const char *text, struct devices *out, struct fly_error *error)
{
    memset(out, 0, sizeof *out);
    return text[0] == '\0' ? FLY_OK : devices_add_row(out, text, error);
}

static void append_list(uint64_t numbers, char out[static DEVICE_NUMBERS_SIZE], size_t *size)
{
    for (char mark = '['; numbers != 0; mark = ' ') {
        const uint32_t first = (uint32_t)__builtin_ctzll(numbers);
        const uint32_t run = (uint32_t)__builtin_ctzll(~(numbers >> first));
        fly_text_append(out, DEVICE_NUMBERS_SIZE, size, "%c%u", mark, first);
        if (run > LISTED_RUN_MAX) {
            fly_text_append(out, DEVICE_NUMBERS_SIZE, size, "-%u", first + run - 1);
        }
        numbers &= ~lowest(first + (run > LISTED_RUN_MAX ? run : 1));
    }
    fly_text_append(out, DEVICE_NUMBERS_SIZE, size, "]");
}

bool devices_format_row(const struct devices *row, char out[static DEVICE_COUNTS_SIZE])
{
    char text[DEVICE_NUMBERS_SIZE] = "";
    size_t size = 0;

    for (size_t i = 0; i < devices_kind_count(row); i++) {
        const struct device_kind *kind = &row->kinds[i];
        fly_text_append(text, sizeof text, &size, "%s%s=", i > 0 ? "," : "", kind->name);
        if (kind->gaps != 0) {
            append_list(all_of(kind), text, &size);
        } else {
            fly_text_append(text, sizeof text, &size, "%u", kind->count);
        }
    }
    const bool fits = strlen(text) < DEVICE_COUNTS_SIZE;
    (void)fly_copy_string(out, DEVICE_COUNTS_SIZE, fits ? text : "");
    return fits;
}

enum fly_status devices_parse(const char *text, struct devices *out, struct fly_error *error)
{
    memset(out, 0, sizeof *out);
    return text[0] == '\0' ? FLY_OK : devices_add_text(out, text, error);
}

bool devices_parse_machine(const char *counts, const char *free, struct devices *out)
{
    struct fly_error error;

    if (devices_parse(counts, out, &error) != FLY_OK) {
        return false;
    }
    for (size_t i = 0; i < devices_kind_count(out); i++) {
        struct device_kind named;
        if ((i > 0 && *free++ != ',') || !take_name(&free, &named) || *free++ != '=' ||
            strcmp(named.name, out->kinds[i].name) != 0) {
            return false;
        }
        const int count = take_number(&free);
        if (count < 0 || (uint32_t)count > out->kinds[i].count) {
            return false;
        }
        out->kinds[i].numbers = lowest((uint32_t)count);
    }
    return *free == '\0';
}

static const char *format_counts(const struct devices *d, bool free,
                                 char out[static DEVICE_COUNTS_SIZE])
{
    size_t size = 0;

    out[0] = '\0';
    for (size_t i = 0; i < devices_kind_count(d); i++) {
        const struct device_kind *kind = &d->kinds[i];
        fly_text_append(out, DEVICE_COUNTS_SIZE, &size, "%s%s=%u", i > 0 ? "," : "", kind->name,
                        free ? bits(kind->numbers) : kind->count);
    }
    return out;
}

const char *devices_format(const struct devices *d, char out[static DEVICE_COUNTS_SIZE])
{
    return format_counts(d, false, out);
}

const char *devices_format_free(const struct devices *machine, char out[static DEVICE_COUNTS_SIZE])
{
    return format_counts(machine, true, out);
}

const char *devices_format_shares(const char *counts, const char *free,
                                  char out[static DEVICE_SHARES_SIZE])
{
    struct devices machine;
    const size_t count =
        devices_parse_machine(counts, free, &machine) ? devices_kind_count(&machine) : 0;
    size_t size = 0;

    out[0] = '\0';
    for (size_t i = 0; i < count; i++) {
        const struct device_kind *kind = &machine.kinds[i];
        fly_text_append(out, DEVICE_SHARES_SIZE, &size, "%s%s=%u/%u", i > 0 ? "," : "", kind->name,
                        bits(kind->numbers), kind->count);
    }
    return out;
}

void device_texts_fill(struct device_texts *out, const struct devices *machine)
{
    (void)devices_format(machine, out->all);
    (void)devices_format_free(machine, out->free);
}

const char *devices_format_numbers(const struct devices *vm, char out[static DEVICE_NUMBERS_SIZE])
{
    size_t size = 0;

    out[0] = '\0';
    for (size_t i = 0; i < devices_kind_count(vm); i++) {
        char mark = '=';
        fly_text_append(out, DEVICE_NUMBERS_SIZE, &size, "%s%s", i > 0 ? " " : "",
                        vm->kinds[i].name);
        for (uint64_t left = vm->kinds[i].numbers; left != 0; left &= left - 1) {
            fly_text_append(out, DEVICE_NUMBERS_SIZE, &size, "%c%d", mark, __builtin_ctzll(left));
            mark = ',';
        }
    }
    return out;
}

bool devices_parse_numbers(const char *text, struct devices *out)
{
    memset(out, 0, sizeof *out);
    while (*text != '\0') {
        struct device_kind kind;
        if (!take_name(&text, &kind) || *text != '=') {
            return false;
        }
        do {
            text++;
            const int number = take_number(&text);
            if (number < 0 || number >= DEVICES_MAX) {
                return false;
            }
            kind.numbers |= UINT64_C(1) << number;
        } while (*text == ',');
        kind.count = bits(kind.numbers);
        if (devices_find(out, kind.name) != NULL || !insert(out, &kind) ||
            (*text != '\0' && *text++ != ' ')) {
            return false;
        }
    }
    return total_of(out) <= DEVICES_MAX;
}

/* --- between nodes --- */

uint64_t device_kind_told(const struct device_kind *kind)
{
    return kind->gaps != 0 ? lowest(bits(kind->numbers)) : kind->numbers;
}

bool devices_add_kind(struct devices *d, const char *name, uint32_t count, uint64_t numbers)
{
    struct device_kind kind = {.count = count, .numbers = numbers};

    return device_kind_ok(name, strlen(name)) &&
           fly_copy_string(kind.name, sizeof kind.name, name) && count >= 1 &&
           count <= DEVICES_MAX - total_of(d) && (numbers & ~lowest(count)) == 0 &&
           devices_find(d, name) == NULL && insert(d, &kind);
}

/* --- logs and snapshots --- */

void devices_put(struct fly_writer *w, const struct devices *d)
{
    const size_t count = devices_kind_count(d);

    fly_put_u8(w, (uint8_t)count);
    for (size_t i = 0; i < count; i++) {
        fly_put_string8(w, d->kinds[i].name);
        fly_put_u8(w, (uint8_t)d->kinds[i].count);
        fly_put_u64(w, d->kinds[i].numbers);
    }
}

static void get_kinds(struct fly_reader *r, struct devices *out, bool may_lack_held)
{
    const size_t count = fly_get_u8(r);

    memset(out, 0, sizeof *out);
    r->failed = r->failed || count > FLY_DEVICE_KINDS_MAX;
    for (size_t i = 0; i < count && !r->failed; i++) {
        struct device_kind *kind = &out->kinds[i];
        fly_get_string8(r, kind->name, sizeof kind->name);
        kind->count = fly_get_u8(r);
        kind->numbers = fly_get_u64(r);
        if (may_lack_held && (kind->numbers & ~lowest(kind->count)) == 0) {
            kind->numbers = lowest(kind->count);
        }
        r->failed = r->failed || !device_kind_ok(kind->name, strlen(kind->name)) ||
                    kind->count == 0 || kind->count != bits(kind->numbers) ||
                    (i > 0 && strcmp(kind[-1].name, kind->name) >= 0);
    }
    r->failed = r->failed || total_of(out) > DEVICES_MAX;
}

void devices_get(struct fly_reader *r, struct devices *out)
{
    get_kinds(r, out, false);
}

void devices_get_cleaned(struct fly_reader *r, struct devices *out)
{
    get_kinds(r, out, true);
    devices_find_gaps(out);
}

void devices_find_gaps(struct devices *machine)
{
    for (size_t i = 0; i < devices_kind_count(machine); i++) {
        machine->kinds[i].gaps = gaps_of(machine->kinds[i].numbers);
    }
}

/* --- counting --- */

bool devices_same_counts(const struct devices *a, const struct devices *b)
{
    const size_t count = devices_kind_count(a);

    for (size_t i = 0; i < count; i++) {
        if (a->kinds[i].count != b->kinds[i].count ||
            strcmp(a->kinds[i].name, b->kinds[i].name) != 0) {
            return false;
        }
    }
    return count == devices_kind_count(b);
}

bool devices_same_rows(const struct devices *a, const struct devices *b)
{
    for (size_t i = 0; i < devices_kind_count(a); i++) {
        if (a->kinds[i].gaps != b->kinds[i].gaps) {
            return false;
        }
    }
    return devices_same_counts(a, b);
}

bool devices_have_gaps(const struct devices *row)
{
    for (size_t i = 0; i < devices_kind_count(row); i++) {
        if (row->kinds[i].gaps != 0) {
            return true;
        }
    }
    return false;
}

void devices_cut_at_gaps(struct devices *row)
{
    const struct devices whole = *row;

    memset(row, 0, sizeof *row);
    for (size_t i = 0; i < devices_kind_count(&whole); i++) {
        const struct device_kind *kind = &whole.kinds[i];
        const uint32_t count =
            kind->gaps != 0 ? (uint32_t)__builtin_ctzll(kind->gaps) : kind->count;
        FLY_CHECK(count == 0 || devices_add_kind(row, kind->name, count, lowest(count)));
    }
}

uint32_t devices_fits(const struct devices *machine, const struct devices *wish)
{
    uint32_t fits = UINT32_MAX;

    for (size_t i = 0; i < devices_kind_count(wish); i++) {
        const struct device_kind *has = devices_find(machine, wish->kinds[i].name);
        const uint32_t times = has != NULL ? bits(has->numbers) / wish->kinds[i].count : 0;
        fits = times < fits ? times : fits;
    }
    return fits;
}

bool devices_suffice(const struct devices *machine, const struct devices *wish)
{
    struct devices empty = *machine;

    devices_set_free(&empty, true);
    return devices_fits(&empty, wish) > 0;
}

void devices_set_free(struct devices *machine, bool free)
{
    for (size_t i = 0; i < devices_kind_count(machine); i++) {
        machine->kinds[i].numbers = free ? all_of(&machine->kinds[i]) : 0;
    }
}

void devices_take(struct devices *machine, const struct devices *wish, struct devices *out)
{
    FLY_CHECK(devices_fits(machine, wish) > 0);
    *out = *wish;
    for (size_t i = 0; i < devices_kind_count(wish); i++) {
        uint64_t *free = &machine->kinds[place_of(machine, wish->kinds[i].name)].numbers;
        const uint64_t before = *free;
        for (uint32_t k = 0; k < wish->kinds[i].count; k++) {
            *free &= *free - 1;
        }
        out->kinds[i].numbers = before & ~*free;
    }
}

bool devices_take_exact(struct devices *machine, const struct devices *vm)
{
    struct devices rest = *machine;

    for (size_t i = 0; i < devices_kind_count(vm); i++) {
        const size_t at = place_of(&rest, vm->kinds[i].name);
        if (at == FLY_DEVICE_KINDS_MAX || (vm->kinds[i].numbers & ~rest.kinds[at].numbers) != 0) {
            return false;
        }
        rest.kinds[at].numbers &= ~vm->kinds[i].numbers;
    }
    *machine = rest;
    return true;
}

void devices_give_back(struct devices *machine, const struct devices *vm)
{
    for (size_t i = 0; i < devices_kind_count(vm); i++) {
        const size_t at = place_of(machine, vm->kinds[i].name);
        FLY_CHECK(at < FLY_DEVICE_KINDS_MAX);
        machine->kinds[at].numbers |= vm->kinds[i].numbers;
    }
}

bool devices_resize(struct devices *machine, const struct devices *row)
{
    struct devices next = *row;

    devices_set_free(&next, true);
    for (size_t i = 0; i < devices_kind_count(machine); i++) {
        struct devices held = {.kinds = {machine->kinds[i]}};
        held.kinds[0].numbers = all_of(&held.kinds[0]) & ~held.kinds[0].numbers;
        if (held.kinds[0].numbers != 0 && !devices_take_exact(&next, &held)) {
            return false;
        }
    }
    *machine = next;
    return true;
}

bool devices_tally_add(struct devices *tally, const struct devices *wish)
{
    struct devices sum = *tally;

    for (size_t i = 0; i < devices_kind_count(wish); i++) {
        const size_t at = place_of(&sum, wish->kinds[i].name);
        if (at < FLY_DEVICE_KINDS_MAX) {
            sum.kinds[at].count += wish->kinds[i].count;
        } else if (!insert(&sum, &wish->kinds[i])) {
            return false;
        }
    }
    *tally = sum;
    return true;
}

void devices_tally_drop(struct devices *tally, const struct devices *wish)
{
    for (size_t i = 0; i < devices_kind_count(wish); i++) {
        const size_t at = place_of(tally, wish->kinds[i].name);
        FLY_CHECK(at < FLY_DEVICE_KINDS_MAX && tally->kinds[at].count >= wish->kinds[i].count);
        tally->kinds[at].count -= wish->kinds[i].count;
        if (tally->kinds[at].count == 0) {
            memmove(&tally->kinds[at], &tally->kinds[at + 1],
                    (FLY_DEVICE_KINDS_MAX - at - 1) * sizeof tally->kinds[0]);
            tally->kinds[FLY_DEVICE_KINDS_MAX - 1] = (struct device_kind){.count = 0};
        }
    }
}
