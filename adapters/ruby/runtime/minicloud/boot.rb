# frozen_string_literal: true

# Prepares the interpreter. `guests/ruby` loads this file, and then calls Minicloud::Host.step.
module Minicloud
  ROOT = '/.image/.minicloud/ruby' #: String
  # These files take the place of native extensions, servers and Bundler.
  LIBRARY = "#{ROOT}/runtime/library".freeze #: String
  STANDARD_LIBRARY = "#{ROOT}/standard".freeze #: String

  #: (String) -> void
  def self.note(text)
    $stderr.write("minicloud: #{text}\n")
  end
end

$LOAD_PATH.replace([Minicloud::LIBRARY, Minicloud::STANDARD_LIBRARY])
require 'js.so'
require_relative 'host'
require_relative 'scheduler'
require_relative 'stacks'
require_relative 'thread'
require_relative 'process'
require_relative 'buffers'
require_relative 'locks'
require_relative 'modes'
require_relative 'streams'
require_relative 'zone'
require_relative 'installed'
require_relative 'program'
