#pragma once
// Backups in an S3 bucket. One that is larger than a part is sent by multipart upload
// (https://docs.aws.amazon.com/AmazonS3/latest/userguide/qfacts.html has its limits).

#include "firmware/backup/sink.h"
#include "firmware/backup/stores/s3_client.h"

namespace tripod::operations {

Result<std::unique_ptr<BackupStore>> open_s3_store(os::World world, Console& console,
                                                   const S3Access& access,
                                                   const node::BackupTarget& target);

}  // namespace tripod::operations
