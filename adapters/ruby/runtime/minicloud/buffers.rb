# frozen_string_literal: true

module Minicloud
  # Writes what open files have in their buffers. Ruby does that when it ends, but an instance ends without telling it.
  module Buffers
    #: () -> void
    def self.flush
      ObjectSpace.each_object(File) do |file|
        file.flush
      rescue IOError
        # The file is closed.
        next
      rescue SystemCallError => e
        Minicloud.note("cannot write to #{file.path}: #{e.message}")
      end
    end

    # The node ends the instance of a server, so its files must have no buffers.
    #: () -> void
    def self.disable
      flush
      ObjectSpace.each_object(File) do |file|
        file.sync = true
      rescue IOError
        next
      end
      File.prepend(self)
    end

    #: (*Object) -> void
    def initialize(...)
      super
      self.sync = true
    end
  end
end
