# frozen_string_literal: true

module Installer
  # A Gemfile with its lock file, as Bundler reads them.
  class Gemfile
    LOCK_FILES = { 'Gemfile' => 'Gemfile.lock', 'gems.rb' => 'gems.locked' }.freeze #: Hash[String, String]

    # Its path in the image.
    attr_reader :path #: String
    # Those of the groups that are installed.
    attr_reader :dependencies #: Array[Bundler::Dependency]
    # The versions of each gem in the lock file, which differ in their platform.
    attr_reader :locked #: Hash[String, Array[Bundler::LazySpecification]]
    # The gems that are folders of the project.
    attr_reader :local #: Hash[String, Gem::Specification]
    attr_reader :sources #: Array[String]
    attr_reader :checksums #: Hash[String, String]

    #: (String, String, Hash[String, String]) -> void
    def initialize(root, folder, settings)
      @root = root
      @settings = settings
      @path = find(folder)
      read(ENV['BUNDLE_GEMFILE'] = root + path)
    rescue Bundler::BundlerError, ArgumentError, SystemCallError, SystemExit, SystemStackError => e
      raise Obstacle, "#{File.basename(path)}#{e.message[/ from \S+(:\d+)$/, 1]}: #{reason_of(e)}; correct the file"
    end

    #: () -> bool
    def frozen_lock? = %w[BUNDLE_FROZEN BUNDLE_DEPLOYMENT].any? { %w[1 true].include?(@settings[_1]) }

    # The folder of `bundle cache`.
    #: () -> String
    def cache = File.expand_path(@settings.fetch('BUNDLE_CACHE_PATH', 'vendor/cache'), @root + File.dirname(path))

    #: (String) -> String
    def in_image(file) = file.delete_prefix(@root)

    private

    #: (Exception) -> String
    def reason_of(error)
      line = error.message.gsub(@root, '').strip.lines.first.to_s
      line.sub(/\A(\[!\] )?There was an error .*?: /, '').sub(/ found - .*|\.? Bundler cannot continue\.|\.?\s*\z/m, '')
    end

    #: (String) -> String
    def find(folder)
      named = @settings['BUNDLE_GEMFILE']&.then { File.expand_path(_1, folder) }
      usual = Pathname.new(folder).ascend.flat_map { |it| LOCK_FILES.keys.map { File.join(it, _1) } }
      (named ? [named] : usual).find { File.file?(@root + _1) } or
        raise Obstacle, "'bundle install' finds no #{named || "Gemfile in #{folder}"}: copy it there first"
    end

    #: (String) -> void
    def read(file)
      Dir.chdir(File.dirname(file))
      dsl = Bundler::Dsl.new
      dsl.eval_gemfile(file, text_of(file))
      @dependencies = dsl.dependencies.select { installed?(_1, dsl.instance_variable_get(:@optional_groups)) }

      check_version(dsl.instance_variable_get(:@ruby_version))
      read_sources(dsl.instance_variable_get(:@sources))
      read_lock(File.expand_path(LOCK_FILES[File.basename(file)] || "#{file}.lock"))
    end

    #: (Bundler::RubyVersion?) -> void
    def check_version(wanted)
      return if wanted.nil? || Gem::Requirement.new(wanted.versions).satisfied_by?(Gem.ruby_version)

      Installer.report[:notes] << "#{File.basename(path)} asks for Ruby #{wanted.versions.join(', ')}, and runs on #{RUBY_VERSION}"
    end

    #: (Bundler::SourceList) -> void
    def read_sources(list)
      @sources = list.global_rubygems_source.remotes.map(&:to_s)
      @local = list.path_sources.flat_map { _1.specs.to_a }.to_h { [_1.name, _1] }
    end

    #: (String) -> void
    def read_lock(file)
      text = File.file?(file) ? text_of(file) : ''
      raise Obstacle, "#{File.basename(file)} is missing, but the settings ask for it: run 'bundle lock'" if text.empty? && frozen_lock?
      raise Obstacle, "#{File.basename(file)} is damaged: run 'bundle lock'" unless text.empty? || text.match?(/^DEPENDENCIES/)

      @locked = Bundler::LockfileParser.new(text).specs.group_by(&:name)
      @checksums = text.scan(/^  (\S+) \((\S+)\) sha256=(\h+)/).to_h { |name, version, sum| ["#{name}-#{version}", sum] }
    end

    #: (String) -> String
    def text_of(file) = File.read(file, mode: 'rb:BOM|UTF-8').encode(Encoding::UTF_8).scrub.gsub(/\r\n?/, "\n")

    #: (Bundler::Dependency, Array[Symbol]) -> bool
    def installed?(dependency, optional)
      with, without, only = %w[WITH WITHOUT ONLY].map { @settings.fetch("BUNDLE_#{_1}", '').split(/[: ]/).map(&:to_sym) }
      groups = only.empty? ? dependency.groups - (without + optional - with) : dependency.groups & only
      groups.any? && dependency.should_include?
    end
  end
end
