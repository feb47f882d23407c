# frozen_string_literal: true

module Minicloud
  # The gems of the image. The build has chosen one version of each, so they are all on the load path.
  module Installed
    # `installer/manifest.rb` writes it.
    #: Hash[Symbol, untyped]
    MANIFEST = Marshal.load(File.binread("#{ROOT}/manifest")) # rubocop:disable Security/MarshalLoad

    class << self
      # The path of a program of a gem.
      #: (String) -> String?
      def program(name) = MANIFEST[:programs][name]

      #: (String, Array[String]) -> true
      def check(name, requirements)
        version = MANIFEST[:versions].fetch(name) do
          raise Gem::LoadError, "the image has no gem #{name}: add it to the Gemfile, or to 'gem install'"
        end
        return true if requirements.empty? || Gem::Requirement.new(requirements).satisfied_by?(Gem::Version.new(version))

        raise Gem::LoadError, "the image has #{name} #{version}, and not #{requirements.join(', ')}"
      end
    end

    $LOAD_PATH.insert(1, *MANIFEST[:load_path])
    $LOAD_PATH.concat(MANIFEST[:bundled_path])
  end
end

# RubyGems takes long to load, and few programs use it.
Object.send(:remove_const, :Gem) if defined?(Gem)
autoload :Gem, "#{Minicloud::LIBRARY}/rubygems.rb"
autoload :RbConfig, 'rbconfig'
autoload :Monitor, 'monitor'
autoload :MonitorMixin, 'monitor'

# Each gem is active already.
module Kernel
  private

  #: (String, *String) -> true
  def gem(name, *requirements) = Minicloud::Installed.check(name, requirements.flatten.grep_v(Hash))
end
