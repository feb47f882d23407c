# frozen_string_literal: true

module Installer
  # Resolves the dependencies, and decides which gems an image gets.
  class Selection
    RAILS = %w[rails railties].freeze #: Array[String]
    # Their extensions only make them faster.
    WITH_FALLBACK = %w[racc].freeze #: Array[String]
    # A gem of these groups that cannot run is left out.
    OPTIONAL_GROUPS = %i[development test].freeze #: Array[Symbol]
    BUILT_IN = Gem::Specification.select(&:default_gem?).to_h { [_1.name, _1.version] }.freeze

    # A Package, or the specification of a folder of the project, by name.
    attr_reader :gems #: Hash[String, Package | Gem::Specification]

    #: (Wishes, Array[String]) -> void
    def initialize(wishes, skip)
      @gemfile = wishes.gemfile
      @skip = skip
      @packages = {}
      @gems = {}

      wanted = wishes.dependencies.flat_map { without_server(_1) }.reject { left_out?(_1.name) }
      refuse_rails(wanted.map(&:name))
      @resolved = resolve(wanted, Sources.new(wishes))
      refuse_rails(@resolved.keys)
      wanted.each { add(_1) }
    end

    private

    #: (String) -> bool
    def left_out?(name) = @skip.include?(name) || Wishes::TOOLS.include?(name) || Sources::SERVERS.key?(name)

    #: (Gem::Dependency) -> Array[Gem::Dependency]
    def without_server(dependency)
      needs = Sources::SERVERS[dependency.name] or return [dependency]
      Installer.report[:notes] << "the gem #{dependency.name} is left out, because the node is the server"
      needs.map { Gem::Dependency.new(_1) }
    end

    #: (Array[String]) -> void
    def refuse_rails(names)
      return unless names.intersect?(RAILS)

      raise Obstacle, 'Rails cannot run in a task, because it needs native gems such as nokogiri: ' \
                      'run it outside the cluster; other Rack applications, such as those of Sinatra and Roda, can run'
    end

    #: (Array[Gem::Dependency], Sources) -> Hash[String, Candidate]
    def resolve(wanted, sources)
      merged = wanted.group_by(&:name).map do |name, all|
        Gem::Dependency.new(name, all.flat_map { _1.requirement.as_list }).tap { _1.prerelease = all.any?(&:prerelease?) }
      end
      Gem::Resolver.new(merged, sources).resolve.to_h { [_1.name, _1.spec] }
    rescue Gem::UnsatisfiableDependencyError => e
      raise Obstacle, "no version of the gem #{e.name} matches '#{e.version}' on Ruby #{RUBY_VERSION}: change the requirement"
    rescue Gem::DependencyError => e
      raise Obstacle, "the gems have #{e.message.lines.first.strip}: change their versions"
    end

    #: (Gem::Dependency) -> void
    def add(dependency)
      names = closure(dependency.name)
      native = names.find { native?(_1) }
      return names.each { keep(_1) } unless native

      what = native == dependency.name ? "the gem #{native} has" : "the gem #{dependency.name} needs #{native}, which has"
      if dependency.respond_to?(:groups) && (dependency.groups - OPTIONAL_GROUPS).empty?
        Installer.report[:notes] << "#{what} native code, so it is left out of the group #{dependency.groups.first}"
      else
        Installer.report[:obstacles] << "#{what} native code, which cannot run in a task: use a gem in pure Ruby; " \
                                        "to build without it, add #{native} to 'skip' in x-minicloud, or to --skip"
      end
    end

    #: (String, ?Array[String]) -> Array[String]
    def closure(name, names = [])
      return names if names.include?(name) || left_out?(name)

      names << name
      @resolved[name].dependencies.each { closure(_1.name, names) }
      names
    end

    #: (String) -> (Package | Gem::Specification)
    def package(name) = @packages[name] ||= @gemfile&.local&.[](name) || Package.new(@resolved[name], @gemfile&.cache)

    #: (String) -> bool
    def extension?(name) = package(name).then { _1.is_a?(Package) ? _1.spec : _1 }.extensions.any? && !WITH_FALLBACK.include?(name)

    #: (String) -> bool
    def native?(name) = !BUILT_IN.key?(name) && extension?(name)

    #: (String) -> void
    def keep(name)
      return gems[name] = package(name) unless extension?(name)

      version = @resolved[name].version
      Installer.report[:notes] |= ["Ruby has #{name} #{BUILT_IN[name]} built in, in place of #{version}"] if BUILT_IN[name] != version
    end
  end
end
