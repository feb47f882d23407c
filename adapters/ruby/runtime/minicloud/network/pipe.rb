# frozen_string_literal: true

require_relative 'stream'

module Minicloud
  # An end of `IO.pipe`, which connects threads. It keeps all that was written until it is read.
  class Pipe < Stream
    # Both ends share it.
    class Memory < State
      #: () -> void
      def fill = nil

      #: (String, ?String) -> void
      def send_out(_command, bytes = '') = changed.signal.then { buffer.append_as_bytes(bytes) }

      #: (*Object) -> void
      def close(*)
        self.read_end = ''
        self.write_end = 'EPIPE'
        changed.signal
      end
    end

    #: [T] () ?{ (Pipe, Pipe) -> T } -> (Array[Pipe] | T)
    def self.open
      memory = Memory.new(nil)
      ends = [new(memory), new(memory)]
      block_given? ? yield(*ends) : ends
    ensure
      ends.each(&:close) if block_given?
    end
  end
end
