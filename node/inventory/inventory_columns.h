/*
 * inventory_columns - the optional columns of a machines file, and what protects their values.
 *
 * An older copy of a sheet lacks a column, and a typo makes a cell unreadable. Each rule against
 * that is a property of a row of one table, which the reader and the plan of an apply follow.
 */
#ifndef FLY_NODE_INVENTORY_INVENTORY_COLUMNS_H
#define FLY_NODE_INVENTORY_INVENTORY_COLUMNS_H

#include "node/inventory/inventory_csv.h"

/* Erasing any column needs a confirmation. Where one of the first three rules refuses an apply, a
 * peer's own file and a restore get a warning, and the machine keeps its value. */
enum column_rule {
    RULE_COLUMN_STAYS = 1 << 0,     /* a file without it is refused while a machine has a value */
    RULE_CELL_READABLE = 1 << 1,    /* an unreadable cell is refused */
    RULE_CELL_KEEPS_VALUE = 1 << 2, /* the same, but only if its machine has a value */
    RULE_STATES_NONE = 1 << 3,      /* a cell such as "available" or 0 is a value, and no erasure */
    /* The value keeps users out. Emptying one cell needs a confirmation, a restore changes no
     * value, and a peer's own file with a value is refused, because nobody confirms its changes. */
    RULE_GUARDS = 1 << 4,
};

struct machine_column {
    const char *title;
    const char *contents; /* completes "the file erases all ..." */
    const char *form;     /* of a readable cell */
    uint32_t slots;       /* a bit for each slot of the csv_table */
    uint32_t rules;
    size_t offset; /* of the value in struct inventory_machine */
    size_t size;   /* of a number; 0: the value is a text */
    /* False: the cell is unreadable, and has got a warning. NULL: the reader takes the cell with
     * the row's name or size. */
    bool (*read)(struct csv_table *table, struct inventory_machine *machine);
    /* May be NULL. Refuses those unreadable cells that an apply never takes, whatever `rules` say.
     */
    enum fly_status (*refuse)(struct csv_table *table);
};

extern const struct machine_column machine_columns[COLUMN_COUNT];

bool column_has_value(const struct machine_column *c, const struct inventory_machine *row);
bool column_differs(const struct machine_column *c, const struct inventory_machine *a,
                    const struct inventory_machine *b);
void column_copy(const struct machine_column *c, struct inventory_machine *to,
                 const struct inventory_machine *from);

/* Reads the row's cells, and notes in the table's inventory which columns the file has. */
enum fly_status columns_take_row(struct csv_table *table, struct inventory_machine *machine);

#endif
