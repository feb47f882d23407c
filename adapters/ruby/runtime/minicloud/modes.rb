# frozen_string_literal: true

module Minicloud
  # The modes of files, which travel in their times. `host/engine/src/guest/capability/files/modes.rs` describes that.
  module Modes
    MASK = 9_000_000_000 #: Integer
    NEXT = MASK + 1 #: Integer
    CHANGE = MASK + 2 #: Integer
    # For requests that concern no file.
    NO_FILE = '/dev/null' #: String

    class << self
      attr_reader :mask #: Integer

      # A node older than 0.6 refuses the request, and Ruby then ignores modes.
      #: () -> void
      def install
        self.mask = (ENV.delete('MINICLOUD_UMASK') || '22').to_i(8)
        File.prepend(OfFile)
        File::Stat.prepend(OfStat)
        File.singleton_class.prepend(OfPaths)
        IO.singleton_class.prepend(OfIO)
        Dir.singleton_class.prepend(OfFolders)
      rescue SystemCallError
        nil
      end

      #: (Integer) -> void
      def mask=(mask)
        request(MASK, mask, NO_FILE)
        @mask = mask & 0o777
      end

      # Call it just before a file or folder is opened with these flags.
      #: (Integer?, ?(Integer | String)?) -> void
      def expect(mode, flags = 'w')
        creates = flags.is_a?(Integer) ? flags.anybits?(File::CREAT) : flags.to_s.start_with?('w', 'a')
        request(NEXT, mode, NO_FILE) if mode && creates
      end

      #: (Integer, Integer, *Object) -> Integer
      def request(kind, mode, *paths) = File.utime(kind, mode & 0o7777, *paths)
    end

    # The methods of an open file.
    module OfFile
      #: (*Object, **Object) -> void
      def initialize(*args, **options)
        flags = options[:flags]&.anybits?(File::CREAT) ? 'w' : args[1] || options[:mode]
        Modes.expect(args[2] || options[:perm], flags) unless args.first.is_a?(Integer)
        super
      end

      # A task has one user.
      #: (Integer?, Integer?) -> Integer
      def chown(_user, _group) = 0

      # Only a path can get times.
      #: (Integer) -> Integer
      def chmod(mode)
        return 0 if stat.nlink.zero?
        raise Errno::ENOTSUP, "#{path} was renamed: call File.chmod with its new name" unless File.identical?(self, path)

        File.chmod(mode, path)
        0
      end
    end

    # The result of `File.stat`.
    module OfStat
      #: () -> Integer
      def mode = (super & ~0o777) | (ctime.nsec % 10_000)

      #: () -> bool
      def sticky? = mode.anybits?(0o1000)

      #: () -> Integer?
      def world_readable? = (mode & 0o777 if mode.anybits?(0o004))

      #: () -> Integer?
      def world_writable? = (mode & 0o777 if mode.anybits?(0o002))
    end

    # The methods of the class File.
    module OfPaths
      #: (Integer, *Object) -> Integer
      def chmod(mode, *paths) = Modes.request(CHANGE, mode, *paths)

      #: (Integer?, Integer?, *Object) -> Integer
      def chown(_user, _group, *paths) = paths.each { lstat(_1) }.size
      alias lchown chown

      #: (?Integer?) -> Integer
      def umask(mask = nil) = Modes.mask.tap { Modes.mask = mask if mask }

      #: (Object) -> bool
      def sticky?(path) = exist?(path) && stat(path).sticky?

      #: (Object) -> Integer?
      def world_readable?(path) = (stat(path).world_readable? if exist?(path))

      #: (Object) -> Integer?
      def world_writable?(path) = (stat(path).world_writable? if exist?(path))
    end

    # The methods of the class IO, which File inherits.
    module OfIO
      #: (*Object) -> Integer
      def sysopen(*args)
        Modes.expect(args[2], args[1])
        super
      end

      %i[write binwrite].each do |name|
        define_method(name) do |*args, **options|
          Modes.expect(options[:perm])
          super(*args, **options)
        end
      end
    end

    # The methods of the class Dir.
    module OfFolders
      #: (*Object) -> Integer
      def mkdir(*args)
        Modes.expect(args[1])
        super
      end
    end
  end
end
