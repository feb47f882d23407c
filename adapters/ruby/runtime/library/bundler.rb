# frozen_string_literal: true

# What applications use of Bundler. The build has read the Gemfile, and its gems are on the load path.
module Bundler
  VERSION = Minicloud::Installed::MANIFEST[:versions].fetch('bundler') #: String

  class BundlerError < StandardError; end
  class GemNotFound < BundlerError; end

  class << self
    #: (*(Symbol | String)) -> Module
    def setup(*) = self

    #: (*(Symbol | String)) -> void
    def require(*groups)
      groups = groups.empty? ? [:default] : groups.flatten.compact.map(&:to_sym)
      Minicloud::Installed::MANIFEST[:requires].each do |name, its_groups, files|
        next unless its_groups.intersect?(groups)

        files&.each { Kernel.require(_1 == true ? name : _1) } || require_by_name(name)
      end
    end

    #: () -> Pathname
    def default_gemfile
      Kernel.require 'pathname'
      Pathname.new(Minicloud::Installed::MANIFEST[:gemfile] || raise(BundlerError, 'Could not locate Gemfile'))
    end

    #: () -> Pathname
    def root = default_gemfile.dirname

    #: [T] () { () -> T } -> T
    def with_unbundled_env = yield
    alias with_original_env with_unbundled_env

    private

    # A gem need not have a file of its name.
    #: (String) -> void
    def require_by_name(name)
      file = [name, name.tr('-', '/')].find { $LOAD_PATH.resolve_feature_path(_1) }
      Kernel.require(file) if file
    end
  end
end
