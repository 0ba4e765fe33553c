#include "node/ledger/core/row_identity.h"

#include <string.h>
#include <strings.h>

static bool is_word(const char *text, size_t length, const char *word)
{
    return length == strlen(word) && strncasecmp(text, word, length) == 0;
}

/* An address may have a port, as in "localhost:2222" and "[::1]:2222". */
static bool is_loopback(const char *address)
{
    static const char suffix[] = ".localhost"; /* RFC 6761 */
    const size_t host = strcspn(address, ":");
    const size_t suffix_at = host > strlen(suffix) ? host - strlen(suffix) : 0;

    return strcmp(address, "::1") == 0 || strncmp(address, "[::1]", strlen("[::1]")) == 0 ||
           is_word(address, host, "localhost") || is_word(address, host, "localhost.localdomain") ||
           is_word(address + suffix_at, host - suffix_at, suffix) ||
           (strncmp(address, "127.", strlen("127.")) == 0 &&
            strspn(address, "0123456789.") == host);
}

static bool is_exception(const struct ledger_entry *a, const struct ledger_entry *b)
{
    const bool has_own_row = (a->flags & b->flags & LEDGER_OF_CLUSTER) == 0;

    return a->slice != b->slice && ((has_own_row && is_loopback(a->machine.address)) ||
                                    (a->flags & b->flags & LEDGER_ESTABLISHED) != 0);
}

enum row_relation row_identify(const struct ledger_entry *row, const struct ledger_entry *machine)
{
    const bool same_place = strcmp(row->machine.address, machine->machine.address) == 0 &&
                            strcmp(row->machine.region, machine->machine.region) == 0;

    if (strcmp(row->machine.name, machine->machine.name) == 0) {
        return same_place ? ROW_SAME : ROW_NAMESAKE;
    }
    return same_place && row->machine.address[0] != '\0' && !is_exception(row, machine)
               ? ROW_RENAMED
               : ROW_UNRELATED;
}

enum row_relation row_identify_within(struct ledger_machine row, struct ledger_machine machine)
{
    return row_identify(&(struct ledger_entry){.machine = row},
                        &(struct ledger_entry){.machine = machine});
}

struct ledger_machine row_for_other_peers(struct ledger_machine row)
{
    row.address = is_loopback(row.address) ? "" : row.address;
    return row;
}

struct ledger_entry row_entry(const struct ledger *l, uint32_t slice, struct ledger_machine machine)
{
    const struct ledger_entry *e = ledger_find(l, LEDGER_MACHINE, slice, machine.name);

    return (struct ledger_entry){.kind = LEDGER_MACHINE,
                                 .slice = slice,
                                 .machine = machine,
                                 .flags = e != NULL ? e->flags : LEDGER_OF_CLUSTER};
}

struct search {
    const struct ledger_entry *row;
    row_visit *visit;
    void *user;
};

static void visit_related(void *user, const struct ledger_entry *e, bool by_address)
{
    const struct search *s = user;
    const enum row_relation relation = row_identify(s->row, e);

    if (!e->ended && relation != ROW_UNRELATED && by_address == (relation == ROW_RENAMED)) {
        s->visit(s->user, e, relation);
    }
}

void row_search(const struct ledger *l, const struct ledger_entry *row, row_visit *visit,
                void *user)
{
    struct search s = {row, visit, user};

    ledger_search(l, LEDGER_MACHINE, row->machine, visit_related, &s);
}
