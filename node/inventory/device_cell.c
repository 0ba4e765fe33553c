#include "node/inventory/device_cell.h"

#include <stdio.h>
#include <string.h>

enum { WORD_SIZE = 64, QUOTED_MAX = 40, MODEL_DIGITS_MIN = 3 };

static const char digits[] = "0123456789";

/* A word in lower case. A multiplication sign has become an x. */
struct word {
    char text[WORD_SIZE]; /* empty: the item has ended */
    const char *end;      /* in the cell */
};

/* The next word of the same item; commas and semicolons end an item. */
static struct word word_at(const char *at)
{
    struct word w = {.text = ""};
    size_t size = 0;

    for (at += strspn(at, " "); strchr(" ,;", *at) == NULL; at++) {
        const bool is_times = strncmp(at, "\u00d7", 2) == 0;
        if (size + 1 < sizeof w.text) {
            w.text[size++] = (char)(is_times                   ? 'x'
                                    : *at >= 'A' && *at <= 'Z' ? *at - 'A' + 'a'
                                                               : *at);
        }
        at += is_times;
    }
    w.end = at;
    return w;
}

static bool is_number(const char *text, size_t size)
{
    return size > 0 && strspn(text, digits) == size;
}

/* "x4" */
static bool is_trailing_count(const char *word)
{
    return word[0] == 'x' && is_number(word + 1, strlen(word + 1));
}

/* "4x" */
static bool is_leading_count(const char *word)
{
    const size_t size = strspn(word, digits);

    return size > 0 && strcmp(word + size, "x") == 0;
}

/* "gpu=4" or "gpu:4". Returns the sign, or NULL. */
static const char *sign_of_count(const char *word)
{
    const char *sign = strpbrk(word, "=:");

    return sign != NULL && is_number(sign + 1, strlen(sign + 1)) ? sign : NULL;
}

/* A maker's name is not enough, because the same makers sell network cards and processors. */
static bool names_gpu(const char *word)
{
    static const char known[] =
        " gpu gpus geforce gtx instinct quadro radeon rtx tesla titan a10 a10g a100 a16 a30 a40 "
        "a4000 a5000 a6000 a800 b100 b200 gb200 gh200 h100 h20 h200 h800 k40 k80 l4 l40 l40s m60 "
        "mi100 mi210 mi250 mi250x mi300a mi300x mi50 p100 p40 t4 v100 v100s ";
    char wanted[WORD_SIZE + 2];
    const bool is_series = strncmp(word, "rtx", 3) == 0 || strncmp(word, "gtx", 3) == 0;

    (void)snprintf(wanted, sizeof wanted, " %.*s ", is_series ? 3 : (int)strcspn(word, "-_"), word);
    return strstr(known, wanted) != NULL;
}

/* Whether the word may stand beside a GPU's model, as in "NVIDIA RTX 4090 Ti 24 GB". A small number
 * is a count of something else, unless a unit follows. */
static bool describes_gpu(const struct word *w)
{
    static const char known[] =
        " ada amd blackwell g gb gib hbm intel nvidia nvl nvlink pcie pro rx "
        "super sxm ti v x xp xt xtx ";
    const size_t size = strspn(w->text, digits);
    char wanted[WORD_SIZE + 2];

    if (w->text[size] == '\0') {
        const struct word unit = word_at(w->end);
        return size >= MODEL_DIGITS_MIN || strcmp(unit.text, "gb") == 0 ||
               strcmp(unit.text, "gib") == 0;
    }
    /* Digits may come before or after a known word: "80gb", "3090ti", "sxm4". */
    (void)snprintf(wanted, sizeof wanted, " %.*s ", (int)strcspn(w->text + size, digits),
                   w->text + size);
    return strstr(known, wanted) != NULL;
}

/* Where the list of "gpu=[0 1 3]" or "GPU [0, 1, 3]" begins; NULL: the item is none. */
static const char *find_list(const char *item)
{
    const size_t name_size = strcspn(item, " ,;=:[");
    const char *bracket = item + name_size + strspn(item + name_size, " =:");

    return name_size > 0 && bracket[0] == '[' ? bracket : NULL;
}

/* Whether the word is the first of another count, and so no part of a model's name. */
static bool begins_count(const struct word *w)
{
    return find_list(w->text) != NULL || sign_of_count(w->text) != NULL ||
           is_leading_count(w->text) || is_trailing_count(w->text) ||
           is_trailing_count(word_at(w->end).text);
}

static enum fly_status add(struct devices *d, const char *kind, size_t kind_size, const char *count,
                           struct fly_error *error)
{
    char text[2 * WORD_SIZE];
    const size_t count_size = strspn(count, digits);

    if (strspn(count, "0") == count_size) {
        return FLY_OK;
    }
    (void)snprintf(text, sizeof text, "%.*s=%.*s", (int)kind_size, kind, (int)count_size, count);
    return devices_add_text(d, text, error);
}

/* `model` is the only word for the devices. With a digit it is the name of a model, not a kind. */
static const char *kind_of(const char *model)
{
    return names_gpu(model) ? "gpu" : strpbrk(model, digits) == NULL ? model : NULL;
}

/* Reads the words after "4x", and moves *at behind them. NULL: they name no kind. */
static const char *read_model(const char **at, struct word *first)
{
    size_t count = 0;
    bool is_gpu = false;
    bool has_remark = false;

    *first = word_at(*at);
    for (struct word w = *first; w.text[0] != '\0' && !begins_count(&w); w = word_at(w.end)) {
        is_gpu = is_gpu || names_gpu(w.text);
        has_remark = has_remark || !(names_gpu(w.text) || describes_gpu(&w));
        count++;
        *at = w.end;
    }
    return is_gpu && !has_remark ? "gpu" : count == 1 ? kind_of(first->text) : NULL;
}

/* Reads one kind with its list, and moves *at behind it. */
static enum fly_status read_list(const char **at, const char *list, struct devices *d,
                                 struct fly_error *error)
{
    const struct word first = word_at(*at);
    const size_t size = strcspn(list, "]") + (strchr(list, ']') != NULL);
    char text[DEVICE_NUMBERS_SIZE];

    (void)snprintf(text, sizeof text, "%.*s=%.*s", (int)strcspn(first.text, "=:["), first.text,
                   (int)size, list);
    *at = list + size;
    return devices_add_row(d, text, error);
}

/* Reads one kind with its count, and moves *at behind it. */
static enum fly_status read_count(const char **at, struct devices *d, struct fly_error *error)
{
    const char *start = *at;
    const struct word first = word_at(start);
    const char *sign = sign_of_count(first.text);
    struct word second = word_at(first.end);
    const char *count = first.text;
    const char *kind = NULL;

    *at = first.end;
    if (sign != NULL) {
        return add(d, first.text, (size_t)(sign - first.text), sign + 1, error);
    }
    if (is_leading_count(first.text)) {
        kind = read_model(at, &second);
    } else if (is_trailing_count(second.text)) {
        kind = kind_of(first.text);
        count = second.text + 1;
        *at = second.end;
    }
    if (kind != NULL) {
        return add(d, kind, strlen(kind), count, error);
    }
    const size_t size = strcspn(start, ",;");
    size_t quoted = size < QUOTED_MAX ? size : QUOTED_MAX;
    while (((unsigned char)start[quoted] & 0xc0) == 0x80) { /* within a character */
        quoted--;
    }
    return fly_error_set(error, FLY_INVALID_ARGUMENT,
                         "cannot read '%.*s': write each kind with its count, as in gpu=4 fpga=1",
                         (int)quoted, start);
}

enum fly_status device_cell_read(const char *cell, struct devices *out, struct fly_error *error)
{
    struct devices sum = {0};

    *out = sum;
    cell += strcmp(cell, "-") == 0;
    for (cell += strspn(cell, " ,;"); *cell != '\0'; cell += strspn(cell, " ,;")) {
        const char *list = find_list(cell);
        const enum fly_status status =
            list != NULL ? read_list(&cell, list, &sum, error) : read_count(&cell, &sum, error);
        if (status != FLY_OK) {
            return status;
        }
    }
    *out = sum;
    return FLY_OK;
}

/* "0,1", "0 1" or "0-3" */
static bool begins_with_two_numbers(const char *text)
{
    const size_t first = strspn(text, digits);
    const size_t gap = strspn(text + first, " ,;/+-");
    const size_t second = strspn(text + first + gap, digits);

    return first > 0 && gap > 0 && second > 0 &&
           strchr(" ,;/+-)}", text[first + gap + second]) != NULL;
}

bool device_cell_resembles_list(const char *cell)
{
    for (const char *at = cell; *at != '\0'; at++) {
        const bool is_bracket = *at == '[';
        const bool is_sign = *at == '=' || *at == ':';
        const char *rest = at + is_bracket + is_sign;
        rest += strspn(rest, " ({");
        if (is_bracket ? strchr("0123456789]", *rest) != NULL
                       : (is_sign || at == cell) && begins_with_two_numbers(rest)) {
            return true;
        }
    }
    return false;
}
