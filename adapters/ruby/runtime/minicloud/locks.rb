# frozen_string_literal: true

module Minicloud
  # `File#flock`, as advice with a special offset. `host/engine/src/guest/capability/files/requests.rs` describes that.
  module Locks
    PROBE = 1 << 62 #: Integer
    LOCK = PROBE + 1 #: Integer
    # The node never waits for a lock, so a blocking call asks again after this time.
    RETRY_SECONDS = 0.005 #: Float

    #: (Integer) -> (Integer | false)
    def flock(operation)
      Locks.check_node(self)
      flush if operation.anybits?(File::LOCK_UN)
      advise(:normal, LOCK, operation & ~File::LOCK_NB)
      0
    rescue Errno::EAGAIN
      return false if operation.anybits?(File::LOCK_NB)

      sleep RETRY_SECONDS
      retry
    end

    # An older node accepts any advice.
    #: (File) -> void
    def self.check_node(file)
      file.advise(:normal, PROBE, 0)
      raise Errno::ENOSYS, 'file locks need minicloud 0.6: upgrade this node'
    rescue Errno::EALREADY
      nil
    end
  end
end

File.prepend(Minicloud::Locks)
