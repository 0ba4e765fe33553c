/* toml_parts - what toml.c, which reads lines, and toml_value.c, which reads values, share. */
#ifndef FLY_CLIENT_SOURCE_TOML_TOML_PARTS_H
#define FLY_CLIENT_SOURCE_TOML_TOML_PARTS_H

#include "client/source/toml/toml.h"

/* How a table came to be, which decides who may add to it. */
enum toml_made {
    TOML_BY_WAY,    /* [a.b] made a */
    TOML_BY_HEADER, /* [a] */
    TOML_BY_KEY,    /* a.b = 1 made a */
    TOML_INLINE,    /* a = {b = 1}, which is whole */
    TOML_LIST,      /* [[a]]: an array of tables */
};

struct toml_reader {
    const char *at;
    unsigned line;
    struct toml *toml;
    json_t *made;  /* enum toml_made by table */
    char *scratch; /* room for the longest string */
    struct fly_error *error;
};

/* Where a value goes. */
struct toml_place {
    json_t *in; /* a table, or an array, at its end */
    char key[TOML_KEY_SIZE];
};

__attribute__((format(printf, 2, 3))) enum fly_status toml_refuse(const struct toml_reader *r,
                                                                  const char *format, ...);
void toml_skip_blanks(struct toml_reader *r);
/* Comments and line ends too. */
void toml_skip_lines(struct toml_reader *r);

enum toml_made toml_made(const struct toml_reader *r, const json_t *table);
void toml_set_made(struct toml_reader *r, const json_t *table, enum toml_made made);
/* The value is the table's or array's then. ALREADY_EXISTS, and refused: so is the key. */
enum fly_status toml_put(struct toml_reader *r, const struct toml_place *place, json_t *value);
/* Keeps the text of a decimal number, which ends at r->at. */
void toml_keep_decimal(struct toml_reader *r, const struct toml_place *place, const char *text);

/* The size of the date, the time or both at `text`; 0: there is no valid one. */
size_t toml_time_size(const char *text);

/* A key, bare or quoted, and the blanks around it. */
enum fly_status toml_read_key(struct toml_reader *r, char out[static TOML_KEY_SIZE]);
/* "a.b.c =" in `table`: makes a and b. */
enum fly_status toml_read_place(struct toml_reader *r, json_t *table, struct toml_place *out);
/* A value with all that is in it. */
enum fly_status toml_read_value(struct toml_reader *r, const struct toml_place *place);

#endif
