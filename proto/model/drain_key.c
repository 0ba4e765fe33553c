#include "proto/model/drain_key.h"

#include "proto/base/check.h"
#include "proto/model/vmid.h"

#define PREFIX "drain "

struct fly_key drain_key(uint64_t replaced_vm)
{
    char text[sizeof PREFIX + VMID_TEXT_SIZE] = PREFIX;
    struct fly_key key;

    vmid_format(replaced_vm, text + sizeof PREFIX - 1);
    FLY_CHECK(key_from_text(text, &key));
    return key;
}
