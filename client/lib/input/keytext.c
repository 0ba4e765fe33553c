#include "client/lib/input/keytext.h"

#include <string.h>
#include <utf8proc.h>

#include "proto/base/check.h"
#include "proto/base/id.h"
#include "proto/base/text.h"

enum {
    DIGITS = 2 * FLY_KEY_SIZE,
    TAG_END = 8,   /* digits of a minted key until its slice is named */
    TIME_END = 16, /* and its time */
    EXPANSION = 4, /* code points that one can be decomposed into: Unicode's own bound */
};

#define YEARS_10_S INT64_C(315576000)
#define DAY_S INT64_C(86400)

/* Characters that are left, as code points. */
struct run {
    int32_t *at;
    size_t size;
};

/* Joiners belong to the letters beside them, so that they only mean nothing at an end. */
static bool nothing(int32_t c)
{
    return fly_text_blank((uint32_t)c) || fly_text_unseen((uint32_t)c) || c == 0x200c ||
           c == 0x200d;
}

static void trim(struct run *run)
{
    while (run->size > 0 && nothing(run->at[0])) {
        run->at++;
        run->size--;
    }
    while (run->size > 0 && nothing(run->at[run->size - 1])) {
        run->size--;
    }
}

/* The run begins with a quote. */
static enum fly_status unquote(struct run *run, struct fly_error *error)
{
    size_t size = 0;
    size_t i = 1;

    for (; i < run->size && run->at[i] != '"'; i++) {
        if (run->at[i] == '\\' && (++i == run->size || (run->at[i] != '"' && run->at[i] != '\\'))) {
            return fly_error_set(error, FLY_INVALID_ARGUMENT,
                                 "inside quotes, a backslash can only escape \" and \\");
        }
        run->at[size++] = run->at[i];
    }
    if (i + 1 != run->size) {
        return fly_error_set(error, FLY_INVALID_ARGUMENT,
                             i >= run->size ? "the opening quote is not closed"
                                            : "unexpected text after the closing quote");
    }
    run->size = size;
    return FLY_OK;
}

/* Takes off a pair of quotes that has no escapes: a shell's, or a letter's. */
static bool unwrap(struct run *run)
{
    int32_t first = run->size > 2 ? run->at[0] : 0;
    int32_t last = run->size > 2 ? run->at[run->size - 1] : 0;

    if (!fly_text_quote((uint32_t)first) || !fly_text_quote((uint32_t)last) ||
        (first != last && (first < 0x80 || last < 0x80))) {
        return false;
    }
    run->at++;
    run->size -= 2;
    trim(run);
    return true;
}

/* Code points of the text into out[size]; *latin: it was no UTF-8. */
static size_t decode(const char *raw, size_t size, int32_t *out, bool *latin)
{
    const uint8_t *bytes = (const uint8_t *)raw;
    size_t count = 0;

    for (size_t at = 0; at < size; count++) {
        utf8proc_ssize_t used =
            utf8proc_iterate(bytes + at, (utf8proc_ssize_t)(size - at), &out[count]);
        if (used <= 0) {
            *latin = true;
            for (size_t i = 0; i < size; i++) {
                out[i] = bytes[i];
            }
            return size;
        }
        at += (size_t)used;
    }
    return count;
}

static enum fly_status check_inside(const struct run *run, bool latin, struct fly_error *error)
{
    for (size_t i = 0; i < run->size; i++) {
        int32_t c = run->at[i];
        if (latin && c >= 0x7f && c < 0xa0) {
            return fly_error_set(error, FLY_INVALID_ARGUMENT, "the value is not UTF-8");
        }
        if (c == '\n' || c == '\r' || c == 0x85 || c == 0x2028 || c == 0x2029) {
            return fly_error_set(error, FLY_INVALID_ARGUMENT,
                                 "the value contains a line break: give only one key");
        }
        if (c < ' ' || (c >= 0x7f && c < 0xa0)) {
            return fly_error_set(error, FLY_INVALID_ARGUMENT,
                                 "the value contains a control character (U+%04X)", (unsigned)c);
        }
        if (fly_text_unseen((uint32_t)c)) {
            return fly_error_set(error, FLY_INVALID_ARGUMENT,
                                 "the value contains an invisible character (U+%04X)", (unsigned)c);
        }
    }
    return FLY_OK;
}

/* NFC, as UTF-8. */
static enum fly_status compose(const struct run *run, char out[static FLY_KEY_TEXT_MAX + 1],
                               struct fly_error *error)
{
    const utf8proc_option_t options = UTF8PROC_STABLE | UTF8PROC_COMPOSE;
    uint8_t bytes[KEYTEXT_RAW_MAX];
    int32_t points[EXPANSION * KEYTEXT_RAW_MAX + 1];
    utf8proc_ssize_t size = 0;

    /* NFC makes a text at most three times shorter: what does not fit here is too long */
    for (size_t i = 0; i < run->size && size <= (utf8proc_ssize_t)sizeof bytes - 4; i++) {
        size += utf8proc_encode_char(run->at[i], bytes + size);
    }
    if (size <= (utf8proc_ssize_t)sizeof bytes - 4) {
        size = utf8proc_decompose(bytes, size, points, FLY_ARRAY_COUNT(points) - 1, options);
        FLY_CHECK(size > 0 && size < (utf8proc_ssize_t)FLY_ARRAY_COUNT(points));
        size = utf8proc_reencode(points, size, options);
        FLY_CHECK(size > 0);
    }
    if (size > FLY_KEY_TEXT_MAX) {
        return fly_error_set(error, FLY_INVALID_ARGUMENT, "the value is longer than %d bytes",
                             FLY_KEY_TEXT_MAX);
    }
    memcpy(out, points, (size_t)size);
    out[size] = '\0';
    return FLY_OK;
}

/* What a text says whose only letters are hex digits. */
struct hex {
    char digits[KEYTEXT_DIGITS_MAX + 1]; /* lower-case; "": it is no such text */
    size_t size;
    size_t blanks;
    bool plain; /* nothing else stands there but the hyphens of a UUID */
};

/* No letter of any word: ASCII's, guillemets, and typographic quotes, dashes and dots. */
static bool punctuation(int32_t c)
{
    bool word = (c >= '0' && c <= '9') || ((c | 0x20) >= 'a' && (c | 0x20) <= 'z');

    return (c < 0x80 && !word) || c == 0xab || c == 0xbb || (c >= 0x2010 && c <= 0x205e);
}

static int32_t lower(int32_t c)
{
    return c >= 'A' && c <= 'Z' ? c - 'A' + 'a' : c;
}

/* Without what programs put around numbers and UUIDs: 0x…, urn:uuid:…, {…}. */
static struct run bare_number(const struct run *run)
{
    static const char *const heads[] = {"0x", "urn:uuid:", "{"};

    for (size_t i = 0; i < FLY_ARRAY_COUNT(heads); i++) {
        size_t size = 0;
        while (size < run->size && heads[i][size] != '\0' &&
               lower(run->at[size]) == heads[i][size]) {
            size++;
        }
        bool braces = heads[i][0] == '{';
        if (heads[i][size] == '\0' && run->size > size + 1 &&
            (!braces || run->at[run->size - 1] == '}')) {
            return (struct run){run->at + size, run->size - size - (braces ? 1 : 0)};
        }
    }
    return *run;
}

static struct hex hex_of(const struct run *whole)
{
    struct hex hex = {.plain = true};
    const struct run run = bare_number(whole);
    size_t hyphens = 0;

    for (size_t i = 0; i < run.size; i++) {
        int32_t c = lower(run.at[i]);
        if (fly_text_blank((uint32_t)c)) {
            hex.blanks++;
        } else if (c == '-') {
            hex.plain = hex.plain && hex.size == 8 + 4 * hyphens;
            hyphens++;
        } else if (hex.size < KEYTEXT_DIGITS_MAX &&
                   ((c >= '0' && c <= '9') || (c >= 'a' && c <= 'f'))) {
            hex.digits[hex.size++] = (char)c;
        } else if (punctuation(c)) {
            hex.plain = false;
        } else {
            return (struct hex){.size = 0};
        }
    }
    hex.plain = hex.plain && (hyphens == 0 || hyphens == 4);
    return hex;
}

/* A minted key proves itself by its check, whatever marks came with it from a sentence. */
static bool decode_key(const struct hex *hex, struct fly_key *out)
{
    return hex->size == DIGITS && fly_hex_decode(hex->digits, DIGITS, out->bytes, FLY_KEY_SIZE) &&
           key_valid(out) && (key_minted(out) || hex->plain);
}

/* Begins as minted keys do; of all their digits one of the first two may be wrong as well. More
 * digits behind a mark are no mistake: people make KEY-2 of KEY. */
static bool looks_minted(const struct hex *hex)
{
    bool f = hex->digits[0] == 'f';
    bool one = hex->digits[1] == '1';

    return hex->size == DIGITS
               ? f || one
               : f && one && hex->size >= TAG_END && (hex->size < DIGITS || hex->plain);
}

/* 32 digits in the spelling that most people give them, so that older clients' hashes are theirs
 * too: UUIDs (RFC 9562: by variant and version) with hyphens, all others without. */
static void spell(const char *digits, char *out)
{
    bool uuid = digits[12] >= '1' && digits[12] <= '8' && strchr("89ab", digits[16]) != NULL;

    for (size_t i = 0; i < DIGITS; i++) {
        if (uuid && (i == 8 || i == 12 || i == 16 || i == 20)) {
            *out++ = '-';
        }
        *out++ = digits[i];
    }
    *out = '\0';
}

static enum fly_status take_key(const struct run *run, struct keytext *out, struct fly_error *error)
{
    struct hex hex = hex_of(run);

    if (decode_key(&hex, &out->key)) {
        if (hex.blanks > 0) {
            return fly_error_set(error, FLY_INVALID_ARGUMENT,
                                 "a key of %d digits cannot contain white space", DIGITS);
        }
        (void)memcpy(out->text, hex.digits, sizeof hex.digits);
        return FLY_OK;
    }
    if (looks_minted(&hex)) {
        (void)memcpy(out->doubtful, hex.digits, sizeof hex.digits);
    }
    if (hex.size == DIGITS && hex.plain && hex.blanks == 0) {
        spell(hex.digits, out->text);
    }
    FLY_CHECK(key_from_text(out->text, &out->key));
    return FLY_OK;
}

enum fly_status keytext_read(const char *raw, struct keytext *out, struct fly_error *error)
{
    size_t size = strnlen(raw, KEYTEXT_RAW_MAX + 1);
    int32_t points[KEYTEXT_RAW_MAX];
    char quoted[FLY_KEY_TEXT_MAX + 1] = "";
    enum fly_status status = FLY_OK;
    bool latin = false;

    *out = (struct keytext){.text = ""};
    if (size > KEYTEXT_RAW_MAX) {
        return fly_error_set(error, FLY_INVALID_ARGUMENT, "the value is longer than %d bytes",
                             FLY_KEY_TEXT_MAX);
    }
    struct run run = {.at = points, .size = decode(raw, size, points, &latin)};
    trim(&run);
    /* what was quoted twice is the same key too */
    for (bool more = true; more && status == FLY_OK && run.size > 0;) {
        if (run.at[0] == '"') {
            status = unquote(&run, error);
            trim(&run);
        } else {
            struct run whole = run;
            more = unwrap(&run);
            status = more && quoted[0] == '\0' ? compose(&whole, quoted, error) : status;
        }
    }
    if (status == FLY_OK && run.size == 0) {
        status = fly_error_set(error, FLY_INVALID_ARGUMENT, "the value is empty");
    }
    status = status == FLY_OK ? check_inside(&run, latin, error) : status;
    status = status == FLY_OK ? compose(&run, out->text, error) : status;
    status = status == FLY_OK ? take_key(&run, out, error) : status;
    if (status == FLY_OK) {
        out->hashed_raw = key_parse(quoted[0] != '\0' ? quoted : raw, &out->raw) &&
                          !key_equal(&out->raw, &out->key);
    }
    return status;
}

void keytext_of_waiter(const uint8_t random[static FLY_KEY_RANDOM_SIZE],
                       char out[static FLY_KEY_TEXT_MAX + 1])
{
    static const char prefix[] = "wait-";

    memcpy(out, prefix, sizeof prefix);
    fly_hex_encode(random, FLY_KEY_RANDOM_SIZE, out + strlen(prefix));
}

bool keytext_vm(const char *raw, char out[static VMID_TEXT_SIZE])
{
    struct fly_error error = {0};
    struct keytext text;
    uint64_t digits = 0;

    if (keytext_read(raw, &text, &error) != FLY_OK ||
        !fly_crockford_decode(text.text, strlen(text.text), &digits)) {
        return false;
    }
    fly_crockford_encode(digits, (unsigned)strlen(text.text), out);
    return true;
}

bool keytext_open(const struct keytext *text)
{
    return text->hashed_raw || text->doubtful[0] != '\0';
}

/* What an edge told. */
struct known {
    Fly__V1__RegionTag *const *tags;
    size_t count;
    int64_t wall_s;
};

/* Whether a key that begins so may have been minted here: at least TAG_END digits. */
static bool possible(const struct known *known, const char *digits, size_t size)
{
    char padded[TIME_END + 1] = "0000000000000000";
    uint8_t head[TIME_END / 2];
    bool found = false;

    memcpy(padded, digits, size < TIME_END ? size : TIME_END);
    FLY_CHECK(fly_hex_decode(padded, TIME_END, head, sizeof head));
    uint32_t tag = (uint32_t)head[1] << 16 | (uint32_t)head[2] << 8 | head[3];
    int64_t mint_s = (int64_t)head[4] << 24 | head[5] << 16 | head[6] << 8 | head[7];
    for (size_t i = 0; i < known->count && !found; i++) {
        found = known->tags[i]->tag == tag;
    }
    return found && padded[0] == 'f' && padded[1] == '1' &&
           (size < TIME_END ||
            (mint_s > known->wall_s - YEARS_10_S && mint_s < known->wall_s + DAY_S));
}

static bool minted_here(const struct known *known, const char *digits)
{
    struct fly_key key;

    return possible(known, digits, DIGITS) &&
           fly_hex_decode(digits, DIGITS, key.bytes, sizeof key.bytes) && key_valid(&key);
}

/* One digit changed, or two neighbours swapped, and it is a key. */
static bool nearly_minted(const struct known *known, const char *typed)
{
    char digits[DIGITS + 1];

    for (size_t i = 0; i < DIGITS; i++) {
        memcpy(digits, typed, sizeof digits);
        for (const char *other = "0123456789abcdef"; *other != '\0'; other++) {
            digits[i] = *other;
            if (minted_here(known, digits)) {
                return true;
            }
        }
        digits[i] = typed[i];
        if (i > 0) {
            digits[i] = typed[i - 1];
            digits[i - 1] = typed[i];
            if (minted_here(known, digits)) {
                return true;
            }
        }
    }
    return false;
}

enum fly_status keytext_check(const struct keytext *text, Fly__V1__RegionTag *const *tags,
                              size_t count, int64_t wall_ms, struct fly_error *error)
{
    const struct known known = {.tags = tags, .count = count, .wall_s = wall_ms / 1000};
    size_t size = strlen(text->doubtful);

    if (size == 0 || (!possible(&known, text->doubtful, size) &&
                      (size != DIGITS || !nearly_minted(&known, text->doubtful)))) {
        return FLY_OK;
    }
    if (size == DIGITS) {
        return fly_error_set(error, FLY_INVALID_ARGUMENT, "'%.40s' looks like a mistyped key",
                             text->text);
    }
    return fly_error_set(
        error, FLY_INVALID_ARGUMENT, "'%.70s' is a key %s: it has %zu digits, not %d", text->text,
        size < DIGITS ? "that is truncated" : "with extra characters", size, DIGITS);
}
