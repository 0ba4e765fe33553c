/* The files of data/ inside the program: an installed one has no source tree to read them from. */
#include "node/inventory/inventory_parts.h"

/* Global labels, because on arm64 the local labels of a section would share one GOT entry. */
#define SHIPPED(name, file)                                                                        \
    __asm__(".section .rodata\n.global " #name ", " #name "_end\n" #name                           \
            ":\n.incbin \"" FLY_DATA_DIR "/" file "\"\n" #name "_end:\n.byte 0\n.previous");       \
    extern const uint8_t name[] __asm__(#name);                                                    \
    extern const uint8_t name##_end[] __asm__(#name "_end")

SHIPPED(fly_shipped_regions, "regions.csv");
SHIPPED(fly_shipped_machines, "machines.csv");

struct fly_bytes inventory_shipped_regions(void)
{
    return (struct fly_bytes){fly_shipped_regions,
                              (size_t)(fly_shipped_regions_end - fly_shipped_regions)};
}

struct fly_bytes inventory_shipped_machines(void)
{
    return (struct fly_bytes){fly_shipped_machines,
                              (size_t)(fly_shipped_machines_end - fly_shipped_machines)};
}
