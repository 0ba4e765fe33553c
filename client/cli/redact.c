#include "client/cli/redact.h"

#include <ctype.h>
#include <stdbool.h>
#include <stdlib.h>
#include <string.h>

#include "proto/base/bytes.h"
#include "proto/base/check.h"

/* A message may cut an argument short, but not within this many bytes. */
enum { QUOTED_MIN = 24, KEPT_MAX = 1024 };

/* A word whose bytes from `shown` on are secret, up to `end`. */
struct secret {
    char *word;
    size_t shown;
    size_t end;
};

static const char name_letters[] =
    "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789_";
static struct secret *secrets;
static size_t secret_count;

static void add(const char *word, size_t shown, size_t end)
{
    end = end < KEPT_MAX ? end : KEPT_MAX;
    if (shown < end) {
        secrets = reallocarray(secrets, secret_count + 1, sizeof *secrets);
        FLY_CHECK(secrets != NULL);
        secrets[secret_count] = (struct secret){strndup(word, end), shown, end};
        FLY_CHECK(secrets[secret_count++].word != NULL);
    }
}

static bool is_upper_name(const char *word, size_t size)
{
    return size > 0 && isupper((unsigned char)word[0]) &&
           strspn(word, "ABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_") >= size;
}

bool redact_names_a_secret(const char *word, size_t size)
{
    static const char *const signs[] = {"pass", "secret", "token", "key"};

    for (size_t i = 0; i < FLY_ARRAY_COUNT(signs); i++) {
        const char *at = strcasestr(word, signs[i]);
        if (at != NULL && at < word + size) {
            return true;
        }
    }
    return is_upper_name(word, size);
}

/* Tokens and codes, and USER:PASSWORD@HOST with or without a scheme. */
static void learn_credentials(const char *word)
{
    static const char *const prefixes[] = {"v4.public.", "k4.secret.", "fly-invite-1.",
                                           "fly-join-1."};
    const char *scheme = strstr(word, "://");
    const char *user = scheme != NULL ? scheme + 3 : word;
    const char *host = strrchr(user, '@');
    const size_t colon = strcspn(user, ":/@");

    for (size_t i = 0; i < FLY_ARRAY_COUNT(prefixes); i++) {
        const char *at = strstr(word, prefixes[i]);
        if (at != NULL) {
            add(at, strlen(prefixes[i]), strlen(at));
        }
    }
    if (host != NULL && user[colon] == ':' && strncmp(host, "@sha", 4) != 0) {
        add(word, (size_t)(user - word) + colon + 1, (size_t)(host - word));
    }
}

/* `variable`: the word stands where a variable is expected, so even NAME:VALUE is meant as one. */
static void learn_word(const char *word, bool variable)
{
    const size_t name = strcspn(word, variable && strchr(word, '=') == NULL ? ": \t" : "=");
    const size_t plain = strspn(word, name_letters);

    learn_credentials(word);
    if (variable && plain < name && strchr(": \t", word[plain]) != NULL) {
        add(word, plain + 1, strlen(word));
    } else if (word[name] != '\0' && (variable || redact_names_a_secret(word, name))) {
        add(word, name + 1, strlen(word));
    }
}

/* Whether the word after this variable may be its value: `API_KEY value` or `API_KEY= value`. */
static bool lacks_value(const char *word)
{
    const char *sign = strchr(word, '=');

    return sign != NULL ? sign[1] == '\0' : getenv(word) == NULL;
}

/* A word with one hyphen may be a part of an unquoted value. */
static bool is_option(const char *word)
{
    return strncmp(word, "--", 2) == 0 && islower((unsigned char)word[2]);
}

/* Whether the words begin with `-a APP`. If the app was forgotten, a variable follows the option.
 */
static bool names_the_app(int argc, char *const *argv)
{
    return argc > 1 && (strcmp(argv[0], "-a") == 0 || strcmp(argv[0], "--app") == 0) &&
           !isupper((unsigned char)argv[1][0]) && strpbrk(argv[1], "=: \t") == NULL;
}

/* The arguments of `secrets set` and its relatives. An unquoted value may be several words,
 * and may continue after `-a APP`. Once the app is named, -a is a part of a value, as in
 * `CHECK=redis-cli -a PASSWORD`. */
static void learn_variables(int argc, char *const *argv)
{
    const char *previous = "";
    bool follows_variable = false;
    bool has_app = false;

    for (int i = 0; i < argc; i++) {
        if (!has_app && names_the_app(argc - i, argv + i)) {
            has_app = true;
            previous = is_option(previous) ? "" : previous;
            i++;
            continue;
        }
        const char *word = argv[i];
        const bool upper = is_upper_name(word, strcspn(word, "="));
        const bool detached =
            strchr(previous, '=') != NULL && lacks_value(previous) && strchr(word, '=') == NULL;
        if (is_option(word)) {
            follows_variable = false;
            has_app = has_app || strncmp(word, "--app=", 6) == 0;
        } else if (follows_variable && (!upper || detached) && getenv(word) == NULL &&
                   word[strspn(word, name_letters)] != '=') {
            add(word, 0, strlen(word));
        } else if (!is_option(previous) || strchr(word, '=') != NULL) {
            learn_word(word, true);
            follows_variable = upper || strchr(word, '=') != NULL;
            has_app = has_app || (i > 0 && !follows_variable && word[0] != '-');
        }
        previous = word;
    }
}

void redact_learn(int argc, char *const *argv)
{
    while (secret_count > 0) {
        free(secrets[--secret_count].word);
    }
    for (int i = 1; i < argc; i++) {
        const char *sign = strchr(argv[i], '=');
        const bool joined = is_option(argv[i]) && sign != NULL;
        const char *option = joined ? argv[i] : argv[i - 1];
        const char *word = joined ? sign + 1 : argv[i];
        const size_t size = strcspn(option, "=");
        const bool variable = strcmp(option, "-e") == 0 ||
                              (size == 5 && strncmp(option, "--env", size) == 0) ||
                              (size == 8 && strncmp(option, "--secret", size) == 0);
        learn_word(word, variable && (joined || option[size] == '\0'));
        if (variable && i + 1 < argc && strchr(word, '=') == NULL && lacks_value(word) &&
            !is_option(argv[i + 1]) && strcmp(argv[i + 1], "-a") != 0) {
            add(argv[i + 1], 0, strlen(argv[i + 1]));
        }
    }
    if (argc > 2 && (strncmp(argv[1], "secret", 6) == 0 || strcmp(argv[1], "env") == 0)) {
        const bool sets = strcmp(argv[2], "unset") != 0;
        for (int i = 3; i < argc && !sets; i++) {
            learn_word(argv[i], strchr(argv[i], '=') != NULL);
        }
        learn_variables(sets ? argc - 2 : 0, argv + 2);
    }
}

void redact_learn_value(const char *value, bool is_variable)
{
    learn_word(value, is_variable);
}

/* Returns the end of the replacement. The text is cut if it would not fit. */
static char *cover(char *from, const char *to, const char *limit)
{
    static const char mask[] = "***";
    const size_t size = sizeof mask - 1;

    if ((size_t)(limit - from) <= size) {
        *from = '\0';
        return from;
    }
    const size_t rest = strnlen(to, (size_t)(limit - from) - size - 1);
    memmove(from + size, to, rest);
    from[size + rest] = '\0';
    memcpy(from, mask, size);
    return from + size;
}

static bool is_word_letter(char c)
{
    return isalnum((unsigned char)c) || c == '_';
}

static void redact_secret(char *text, size_t max, const struct secret *s)
{
    for (char *at = text; *at != '\0';) {
        size_t same = 0;
        while (same < s->end && at[same] != '\0' &&
               tolower((unsigned char)at[same]) == tolower((unsigned char)s->word[same])) {
            same++;
        }
        const bool quoted = same > s->shown && (same == s->end || same >= QUOTED_MIN);
        const bool in_word = s->shown == 0 && same < QUOTED_MIN &&
                             ((at > text && is_word_letter(at[-1])) || is_word_letter(at[same]));
        at = quoted && !in_word ? cover(at + s->shown, at + same, text + max) : at + 1;
    }
}

/* A user without a password is a token, except for ssh. */
static void redact_urls(char *text, size_t max)
{
    for (char *at = strstr(text, "://"); at != NULL; at = strstr(at, "://")) {
        const bool ssh = at - text >= 3 && strncmp(at - 3, "ssh", 3) == 0;
        at += 3;
        const char *host = memrchr(at, '@', strcspn(at, "/ \n"));
        if (host != NULL && (!ssh || memchr(at, ':', (size_t)(host - at)) != NULL)) {
            at = cover(at, host, text + max);
        }
    }
}

void redact(char *text, size_t max)
{
    redact_urls(text, max);
    for (size_t i = 0; i < secret_count; i++) {
        redact_secret(text, max, &secrets[i]);
    }
}
