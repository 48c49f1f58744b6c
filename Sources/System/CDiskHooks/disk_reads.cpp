// The file system that RocksDB has anyway, with a note of each thread's last read of a blob file. The C API says what a value is and not
// where it lies.
#include "disk_reads.h"

#include <rocksdb/env.h>
#include <rocksdb/file_system.h>
#include <rocksdb/options.h>

#include <cstdlib>
#include <memory>
#include <string>

namespace {
thread_local tg_disk_read last_read = {0, 0, 0};

/// The number of a blob file, 0 for any other name.
uint64_t blob_number(const std::string &path) {
  const std::string ending = ".blob";
  if (path.size() <= ending.size() || path.compare(path.size() - ending.size(), ending.size(), ending) != 0) return 0;
  return std::strtoull(path.c_str() + path.find_last_of('/') + 1, nullptr, 10);
}

class NotedFile final : public rocksdb::FSRandomAccessFileOwnerWrapper {
 public:
  NotedFile(std::unique_ptr<rocksdb::FSRandomAccessFile> &&file, uint64_t number)
      : FSRandomAccessFileOwnerWrapper(std::move(file)), number_(number) {}

  rocksdb::IOStatus Read(uint64_t offset, size_t count, const rocksdb::IOOptions &options, rocksdb::Slice *result, char *scratch,
                         rocksdb::IODebugContext *context) const override {
    auto status = FSRandomAccessFileOwnerWrapper::Read(offset, count, options, result, scratch, context);
    last_read = {number_, offset, result->size()};
    return status;
  }

 private:
  const uint64_t number_;
};

class NotingFileSystem final : public rocksdb::FileSystemWrapper {
 public:
  NotingFileSystem() : FileSystemWrapper(rocksdb::FileSystem::Default()) {}
  const char *Name() const override { return "tidegate"; }

  rocksdb::IOStatus NewRandomAccessFile(const std::string &path, const rocksdb::FileOptions &options,
                                        std::unique_ptr<rocksdb::FSRandomAccessFile> *result, rocksdb::IODebugContext *context) override {
    auto status = FileSystemWrapper::NewRandomAccessFile(path, options, result, context);
    const uint64_t number = blob_number(path);
    if (status.ok() && number != 0) *result = std::make_unique<NotedFile>(std::move(*result), number);
    return status;
  }
};
}  // namespace

// SAFETY: this is the C API's own definition (db/c.cc), whose layout has not changed since it came.
struct rocksdb_options_t {
  rocksdb::Options rep;
};

void tg_rocksdb_note_reads(rocksdb_options_t *options) {
  // One for the process, for as long as it lives, as RocksDB's own is.
  static rocksdb::Env *const env = rocksdb::NewCompositeEnv(std::make_shared<NotingFileSystem>()).release();
  options->rep.env = env;
}

void tg_rocksdb_forget_read(void) { last_read.file = 0; }

tg_disk_read tg_rocksdb_last_read(void) { return last_read; }
