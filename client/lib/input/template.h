/*
 * template - a text whose references to variables stay visible after their expansion, so that a
 * secret can replace them later.
 *
 * A reference is TEMPLATE_OPEN, its kind, the variable's name, a colon, a body and TEMPLATE_CLOSE.
 * The body is the text without a secret, and may contain further references. The marks are Unicode
 * noncharacters. Releases store templates, so the format is fixed.
 */
#ifndef FLY_CLIENT_TEMPLATE_H
#define FLY_CLIENT_TEMPLATE_H

#include <jansson.h>
#include <stdbool.h>

#define TEMPLATE_OPEN "\xef\xb7\x90"
#define TEMPLATE_CLOSE "\xef\xb7\x91"
#define TEMPLATE_ESCAPE "\xef\xb7\x92" /* and two hex digits: one ASCII character */

enum template_kind {
    TEMPLATE_VALUE = 'v',    /* the variable was set */
    TEMPLATE_DEFAULT = 'd',  /* ${NAME-WORD} */
    TEMPLATE_NONEMPTY = 'n', /* ${NAME:-WORD}: an empty secret leaves the body */
    TEMPLATE_UNSET = 'u',
    TEMPLATE_AWAITED = 'k',  /* unset, but a secret of this name exists */
    TEMPLATE_REQUIRED = 'r', /* the same for ${NAME?WORD} */
    /* The kinds of ${NAME+WORD}, whose body a secret never replaces: */
    TEMPLATE_ALWAYS = 'a',    /* the variable was set */
    TEMPLATE_IF_SECRET = 'i', /* the body counts only with the secret */
    TEMPLATE_SKIPPED = 's',   /* nothing was set, so the word was not expanded */
};

bool template_has_references(const char *text);
/* Whether the text is empty, and no existing secret would change that. */
bool template_is_empty(const char *text);
/* A new string. `secrets` maps names to values. `seen` receives the name of each reference that
 * counted, with its kind as an integer. Both may be NULL. */
json_t *template_fill(const char *text, const json_t *secrets, json_t *seen);
/* A new string that can be split like a shell's command line. It keeps the references to the keys
 * of `secrets`, each within one word. The others become their bodies, and are added to `lost`. */
json_t *template_protect(const char *text, const json_t *secrets, json_t *lost);

#endif
