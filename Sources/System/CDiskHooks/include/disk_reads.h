// Tells where in its files RocksDB has found a value, so that the value can be read again without asking it.
#ifndef TIDEGATE_DISK_READS_H
#define TIDEGATE_DISK_READS_H
#include <rocksdb/c.h>
#include <stdint.h>
#ifdef __cplusplus
extern "C" {
#endif
/// A read of a blob file. `file` is the number in the file's name; 0: there was none.
typedef struct {
  uint64_t file;
  uint64_t offset;
  uint64_t count;
} tg_disk_read;

/// Has the reads of a database that is opened with these options noted.
void tg_rocksdb_note_reads(rocksdb_options_t *options);
/// Forgets what this thread has read.
void tg_rocksdb_forget_read(void);
/// What this thread has read last from a blob file.
tg_disk_read tg_rocksdb_last_read(void);
#ifdef __cplusplus
}
#endif
#endif
