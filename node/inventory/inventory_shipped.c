/* The files of data/ inside the program: an installed one has no source tree to read them from. */
#include "node/inventory/inventory_parts.h"

static const uint8_t regions[] = {
#embed "../../data/regions.csv" suffix(, )
    '\0'};
static const uint8_t machines[] = {
#embed "../../data/machines.csv" suffix(, )
    '\0'};

struct fly_bytes inventory_shipped_regions(void)
{
    return (struct fly_bytes){regions, sizeof regions - 1};
}

struct fly_bytes inventory_shipped_machines(void)
{
    return (struct fly_bytes){machines, sizeof machines - 1};
}
