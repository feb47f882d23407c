# frozen_string_literal: true

# What RubyGems and Bundler expect of a system, and ruby.wasm lacks.

# They load their clients for HTTP, which are never used.
%w[socket.so socket.rb io/wait.so].each { $LOADED_FEATURES << _1 }
class SocketError < StandardError; end

FileUtils.mkdir('/dev')
File.write('/dev/null', '')

# A gemspec often lists its files with git.
module Kernel
  #: (String) -> String
  def `(_command) = ''
end
IO.define_singleton_method(:popen) { |*, &block| StringIO.new.then { block ? block.call(_1) : _1 } }

require 'stringio'
require 'zlib'
require 'rubygems/package'
require 'rubygems/resolver'
require 'rubygems/safe_marshal'
require 'bundler'

Bundler.ui = Bundler::UI::Silent.new
