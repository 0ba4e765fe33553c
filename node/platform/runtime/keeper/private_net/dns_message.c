#include "node/platform/runtime/keeper/private_net/dns_message.h"

#include <string.h>

enum {
    LABEL_MAX = 63,
    WIRE_NAME_MAX = 255,
    CLASS_IN = 1,
    FLAG_REPLY = 0x80, /* in byte 2, like the next three */
    OPCODE = 0x78,
    FLAG_AUTHORITATIVE = 0x04,
    FLAG_RECURSION_DESIRED = 0x01,
    FLAG_RECURSION_AVAILABLE = 0x80, /* in byte 3 */
    TTL_S = 5,
};

static uint16_t number_at(const uint8_t *at)
{
    return (uint16_t)(at[0] << 8 | at[1]);
}

static char fold(uint8_t byte)
{
    if (byte >= 'A' && byte <= 'Z') {
        return (char)(byte - 'A' + 'a');
    }
    return (char)(byte > ' ' && byte < 0x7f && byte != '.' ? byte : '?');
}

bool dns_question_decode(struct fly_bytes query, struct dns_question *out)
{
    const uint8_t *data = query.data;
    size_t at = DNS_HEADER_SIZE;
    size_t size = 0;

    if (query.size <= at || (data[2] & FLAG_REPLY) != 0 || number_at(data + 4) != 1) {
        return false;
    }
    while (data[at] != 0) {
        const size_t end = at + 1 + data[at];
        if (data[at] > LABEL_MAX || end >= query.size || end - DNS_HEADER_SIZE >= WIRE_NAME_MAX) {
            return false;
        }
        if (size > 0) {
            out->name[size++] = '.';
        }
        while (++at < end) {
            out->name[size++] = fold(data[at]);
        }
    }
    out->name[size] = '\0';
    out->end = at + 5;
    if (out->end > query.size) {
        return false;
    }
    out->type = number_at(data + at + 1);
    out->ordinary = (data[2] & OPCODE) == 0 && number_at(data + at + 3) == CLASS_IN;
    return true;
}

size_t dns_reply_encode(struct fly_bytes query, const struct dns_question *question,
                        const struct dns_answer *answer, uint8_t out[static DNS_REPLY_MAX])
{
    const size_t each = answer->record_size;
    const uint8_t head[] = {0xc0,
                            DNS_HEADER_SIZE, /* a pointer to the question's name */
                            (uint8_t)(question->type >> 8),
                            (uint8_t)question->type,
                            0,
                            CLASS_IN,
                            0,
                            0,
                            0,
                            TTL_S,
                            (uint8_t)(each >> 8),
                            (uint8_t)each};
    size_t size = question->end;

    memcpy(out, query.data, size);
    out[2] = FLAG_REPLY | FLAG_AUTHORITATIVE | (out[2] & (OPCODE | FLAG_RECURSION_DESIRED));
    out[3] = (uint8_t)(FLAG_RECURSION_AVAILABLE | answer->code);
    memset(out + 6, 0, DNS_HEADER_SIZE - 6);
    for (size_t at = 0; at < answer->records.size && size + sizeof head + each <= DNS_REPLY_MAX;
         at += each) {
        memcpy(out + size, head, sizeof head);
        memcpy(out + size + sizeof head, answer->records.data + at, each);
        size += sizeof head + each;
        out[7]++;
    }
    return size;
}

size_t dns_name_encode(const char *name, uint8_t out[static DNS_NAME_SIZE])
{
    size_t size = 0;

    while (*name != '\0') {
        const size_t label = strcspn(name, ".");
        if (label == 0 || label > LABEL_MAX || size + 1 + label >= WIRE_NAME_MAX) {
            return 0;
        }
        out[size] = (uint8_t)label;
        memcpy(out + size + 1, name, label);
        size += 1 + label;
        name += label + (name[label] == '.');
    }
    out[size] = 0;
    return size + 1;
}

bool dns_reverse_parse(const char *name, uint32_t *address)
{
    *address = 0;
    for (int shift = 0; shift < 32; shift += 8) {
        const size_t digits = strspn(name, "0123456789");
        uint32_t byte = 0;
        if (digits == 0 || digits > 3 || name[digits] != '.') {
            return false;
        }
        for (size_t i = 0; i < digits; i++) {
            byte = byte * 10 + (uint32_t)(name[i] - '0');
        }
        if (byte > UINT8_MAX) {
            return false;
        }
        *address |= byte << shift;
        name += digits + 1;
    }
    return strcmp(name, "in-addr.arpa") == 0;
}
