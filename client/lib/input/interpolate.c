#include "client/lib/input/interpolate.h"

#include "client/lib/input/template.h"

enum { NAME_SIZE = 256 };

static const char first[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz_";
static const char rest[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz_0123456789";

bool interpolate_begins(const char *text)
{
    return text[0] == '$' && (text[1] == '{' || strspn(text + 1, first) > 0);
}

/* The brace that ends the word at `word`, or the end of the text. */
static const char *word_end(const char *word)
{
    size_t depth = 0;

    for (; *word != '\0' && (*word != '}' || depth > 0); word++) {
        depth -= *word == '}';
        depth += word[0] == '$' && word[1] == '{';
    }
    return word;
}

static enum fly_status malformed(struct fly_error *error)
{
    return fly_error_set(error, FLY_INVALID_ARGUMENT,
                         "invalid reference: write ${NAME} or ${NAME:-DEFAULT}");
}

static void put_open(const struct interpolation *with, struct fly_writer *out,
                     enum template_kind kind, const char *name)
{
    if (with->is_secret != NULL) {
        fly_put_bytes(out, TEMPLATE_OPEN, strlen(TEMPLATE_OPEN));
        fly_put_u8(out, (uint8_t)kind);
        fly_put_bytes(out, name, strlen(name));
        fly_put_u8(out, ':');
    }
}

static void put_close(const struct interpolation *with, struct fly_writer *out)
{
    if (with->is_secret != NULL) {
        fly_put_bytes(out, TEMPLATE_CLOSE, strlen(TEMPLATE_CLOSE));
    }
}

/* What a reference with an operator becomes. `set`: the variable counts as set. */
static enum template_kind choose_kind(char sign, bool colon, bool set, bool secret)
{
    if (sign == '+') {
        return set ? TEMPLATE_ALWAYS : secret ? TEMPLATE_IF_SECRET : TEMPLATE_SKIPPED;
    }
    if (set) {
        return TEMPLATE_VALUE;
    }
    return sign == '?' ? TEMPLATE_REQUIRED : colon ? TEMPLATE_NONEMPTY : TEMPLATE_DEFAULT;
}

/* Writes the variable's value, or leaves *at in the word that replaces it and increments *words. */
static enum fly_status expand(const struct interpolation *with, const char **at, size_t *words,
                              struct fly_writer *out, struct fly_error *error)
{
    const bool braces = (*at)[1] == '{';
    const char *next = *at + 1 + braces;
    const size_t size = strspn(next, first) > 0 ? strspn(next, rest) : 0;
    char name[NAME_SIZE] = "";

    if (size == 0 || size >= sizeof name) {
        return malformed(error);
    }
    memcpy(name, next, size);
    next += size;
    const char *value = with->find(with->user, name, braces);
    const bool secret = with->is_secret != NULL && with->is_secret(with->user, name);
    enum template_kind kind = value != NULL ? TEMPLATE_VALUE
                              : secret      ? TEMPLATE_AWAITED
                                            : TEMPLATE_UNSET;
    if (braces && *next != '}') {
        const bool colon = *next == ':';
        const char sign = next[colon];
        if (sign == '\0' || strchr("-+?", sign) == NULL) {
            return malformed(error);
        }
        const char *word = next + colon + 1;
        const bool set = value != NULL && (!colon || !template_is_empty(value));
        kind = choose_kind(sign, colon, set, secret);
        if (kind == TEMPLATE_REQUIRED && !secret) {
            return fly_error_set(error, FLY_INVALID_ARGUMENT, "%.64s is required: %.*s", name,
                                 (int)(word_end(word) - word), word);
        }
        if (kind != TEMPLATE_VALUE && kind != TEMPLATE_REQUIRED && kind != TEMPLATE_SKIPPED) {
            put_open(with, out, kind, name);
            *at = word;
            ++*words;
            return FLY_OK;
        }
        next = word_end(word);
    }
    if (braces && *next++ != '}') {
        return malformed(error);
    }
    if (kind == TEMPLATE_UNSET && with->unset == NULL) {
        return fly_error_set(error, FLY_NOT_FOUND, "%.64s is not set", name);
    }
    if (kind == TEMPLATE_UNSET) {
        with->unset(with->user, name, braces);
    }
    put_open(with, out, kind, name);
    if (kind == TEMPLATE_VALUE && value != NULL) {
        fly_put_bytes(out, value, strlen(value));
    }
    put_close(with, out);
    *at = next;
    return FLY_OK;
}

enum fly_status interpolate(const struct interpolation *with, const char **at,
                            struct fly_writer *out, struct fly_error *error)
{
    size_t words = 0;
    enum fly_status status = expand(with, at, &words, out, error);

    while (status == FLY_OK && words > 0) {
        if (**at == '\0') {
            status = malformed(error);
        } else if (interpolate_begins(*at)) {
            status = expand(with, at, &words, out, error);
        } else if (**at == '}') {
            put_close(with, out);
            words--;
            ++*at;
        } else {
            fly_put_u8(out, (uint8_t) * *at);
            *at += 1 + (strncmp(*at, "$$", 2) == 0);
        }
    }
    return status;
}
