/*
 * input - validates the names and JSON bodies of app requests. Error messages name a field, but
 * never repeat its value, which may be a secret.
 */
#ifndef FLY_DASH_APPS_INPUT_H
#define FLY_DASH_APPS_INPUT_H

#include "dash/api/api_internal.h"

enum {
    INPUT_COPIES_MAX = 1000,
    INPUT_CORES_MAX = 1024,
    INPUT_MB = 1000000,
    INPUT_ITEMS_MAX = 256, /* of an array or an object, unless its field has a `max` */
    INPUT_VARIABLES_MAX = 1024,
};

enum input_type {
    INPUT_TEXT,
    INPUT_ANY_TEXT, /* of any length, such as PEM */
    INPUT_NUMBER,
    INPUT_CORES, /* a number that may have a fraction */
    INPUT_BOOLEAN,
    INPUT_TEXTS,     /* an array of strings */
    INPUT_VARIABLES, /* an object whose values are strings */
    INPUT_ANY,       /* the caller checks it */
    INPUT_COUNTS,    /* an object whose values are numbers */
    /* These two also take a text that begins with "shared". */
    INPUT_NUMBER_OR_SHARED,
    INPUT_CORES_OR_SHARED,
};

struct input_field {
    const char *name;
    enum input_type type;
    int64_t min; /* of numbers */
    int64_t max; /* also the items of INPUT_TEXTS and INPUT_VARIABLES */
};

/* False: the name is invalid, and the call has its response. */
bool input_app_name(struct http_call *call, const char *name);
/* The body, which the caller owns. An empty body is an empty object. NULL: the body has another
 * field or a wrong type, and the call has its response. */
json_t *input_body(struct http_call *call, const struct input_field *fields, size_t count);

/* These read a validated body. Strings stay the body's. An absent field is "", 0 or empty. */
bool input_has(const json_t *body, const char *name);
char *input_text(const json_t *body, const char *name);
uint64_t input_number(const json_t *body, const char *name);
uint32_t input_millicores(const json_t *body, const char *name);
/* Returns the number of strings. */
size_t input_texts(const json_t *body, const char *name, char *out[static INPUT_ITEMS_MAX]);

#endif
